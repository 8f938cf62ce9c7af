<profile name="{{name}}">
{{children}}
  <settings>
    <param name="dialplan" value="XML"/>
    <param name="context" value="public"/>
    <param name="user-agent-string" value="fipple"/>
    <param name="nonce-ttl" value="60"/>
    <param name="rfc2833-pt" value="101"/>
    <param name="inbound-late-negotiation" value="true"/>
    <param name="hold-music" value="$${hold_music}"/>
    <param name="rtp-timer-name" value="soft"/>
    <param name="rtp-timeout-sec" value="300"/>
    <param name="rtp-hold-timeout-sec" value="1800"/>
    <param name="sip-capture" value="$${fipple_sip_capture}"/>
    <!-- The keeper retries, and reports the cause. -->
    <param name="bind-attempts" value="0"/>
    <X-PRE-PROCESS cmd="include" data="sip_profiles/fipple/{{kind}}.xml"/>
{{settings}}
    <!-- The operator's overrides. -->
    <X-PRE-PROCESS cmd="include" data="sip_profiles/{{kind}}.d/*.xml"/>
  </settings>
</profile>
