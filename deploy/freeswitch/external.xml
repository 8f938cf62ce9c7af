<!-- sip_profiles/fipple/external.xml: settings for carriers. `fipple switch install` includes this
     file at the end of sip_profiles/external.xml, so these settings win. -->
<include>
  <!-- A party called through a carrier cannot make the switch call anybody. -->
  <param name="disable-transfer" value="true"/>
  <!-- A carrier that sends nothing at all, not even a 100, is left after 5 seconds (in ms), and the
       next one gets the call. One that has sent a 100 has as long as it needs. -->
  <param name="timer-T1X64" value="5000"/>
  <!-- Gateways on another VLAN or on a VPN get the switch's private address too. -->
  <param name="local-network-acl" value="rfc1918.auto"/>
  <!-- Other switches register here. Their lookup at a node that hangs must hold up no call. -->
  <param name="inbound-reg-in-new-thread" value="true"/>
  <!-- The CDR gets the whole P-Asserted-Identity, with the STIR/SHAKEN result in it. -->
  <param name="p-asserted-id-parse" value="verbatim"/>
  <!-- Carriers need no X-FS-Support, nor FreeSWITCH's name in the SDP: see fipple_invite.lua. -->
  <param name="pass-callee-id" value="false"/>
  <param name="username" value="-"/>
  <!-- An INVITE without SDP gets the offer in the 200, once somebody has answered. -->
  <param name="enable-3pcc" value="proxy"/>
  <!-- The lowest that RFC 4028 allows. Some peers do not retry after a 422. -->
  <param name="minimum-session-expires" value="90"/>
  <!-- The codec is chosen when the called party has chosen its own. -->
  <param name="inbound-late-negotiation" value="true"/>
  <!-- Relayed timestamps jump after ringback, hold or a transfer, while the SSRC stays. Some peers
       then drop all audio as late. -->
  <param name="rtp-rewrite-timestamps" value="true"/>
  <!-- TLS with certificate checks. With the star, the file may be missing. -->
  <X-PRE-PROCESS cmd="include" data="$${conf_dir}/sip_profiles/fipple/trunk_tls*.xml"/>
</include>
