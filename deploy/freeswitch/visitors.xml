<!-- sip_profiles/fipple_visitors.xml: where the visitors of web pages call, with a call button. They
     are strangers, so they get a profile in which nobody can register, transfer a call, watch a lamp
     or send a message. `fipple switch install` writes this file for its option `web-name`. -->
<include>
  <X-PRE-PROCESS cmd="set" data="fipple_web_name=sip.example.com"/>
  <profile name="fipple_visitors">
    <settings>
      <param name="wss-binding" value=":7444"/>
      <!-- A profile needs a port for plain SIP. Nobody else has to reach it. -->
      <param name="sip-port" value="5090"/>
      <param name="sip-ip" value="$${local_ip_v4}"/>
      <param name="rtp-ip" value="$${local_ip_v4}"/>
      <param name="ext-sip-ip" value="$${external_sip_ip}"/>
      <param name="ext-rtp-ip" value="$${external_rtp_ip}"/>
      <param name="local-network-acl" value="localnet.auto"/>
      <param name="apply-candidate-acl" value="wan.auto"/>
      <param name="apply-candidate-acl" value="rfc1918.auto"/>
      <param name="apply-candidate-acl" value="rfc6598.auto"/>
      <param name="apply-candidate-acl" value="localnet.auto"/>
      <param name="inbound-codec-prefs" value="PCMU,PCMA"/>
      <param name="outbound-codec-prefs" value="PCMU,PCMA"/>
      <param name="rtp-timer-name" value="soft"/>
      <param name="auth-calls" value="true"/>
      <param name="challenge-realm" value="auto_from"/>
      <param name="disable-register" value="true"/>
      <param name="disable-transfer" value="true"/>
      <param name="manage-presence" value="false"/>
      <param name="enable-chat" value="false"/>
      <!-- A file of its own, because a caller who names a gateway gets that gateway's context. -->
      <param name="dialplan" value="XML:$${conf_dir}/dialplan/fipple/visits.xml"/>
      <param name="context" value="global"/>
    </settings>
  </profile>
</include>
