<!-- dialplan/fipple/carrier_call.xml: part of the extensions that receive calls from carriers. A new
     call to a plain number waits for its node right there, as it would in the extension
     fipple_account. That saves the switch the transfers. -->
<include>
  <!-- As fipple_optional_srtp, which such a call never reaches. -->
  <condition field="${rtp_secure_media}:${switch_r_sdp}" expression="^:[\s\S]*m=audio \d+ RTP/AVP .*\n(?:[^m].*\n)*a=crypto:" break="never">
    <action application="multiset" data="^^;rtp_allow_crypto_in_avp=true;rtp_secure_media=forbidden"/>
  </condition>
  <!-- $1 is the gateway, or else $2 is the carrier's address. $3 is the domain. -->
  <condition field="${fipple_epoch}|${sip_gateway}|${sip_network_ip}|${sip_req_host}|${destination_number}|${uuid}" expression="^\|(?:([\w.:-]+)\|[\w.:%]*|\|([\w.:%]+))\|([\w.:\[\]-]*)\|\+?[\w.*#-]{1,64}\|[\w.@-]+$" break="on-true">
    <!-- default/00_fipple.xml explains why the argument of park sets the variables. -->
    <action application="park" data="${echo(${uuid_setvar_multi(${uuid} fipple_carrier=$1$2;fipple_realm=$3;fipple_after_emergency=${fipple_after_emergency};force_transfer_context=fipple_phones;$${fipple_arrival};nolocal:fipple_call=${uuid};export_vars=nolocal:fipple_call,fipple_account,fipple_origin,${export_vars};fipple_timer=${sched_api(+10 fipple-${uuid} lua fipple_fallback.lua ${uuid} 0 fipple_fallback XML default)};fipple_epoch=0)})}"/>
    <action application="lua" data="fipple_arrival.lua again"/>
  </condition>
</include>
