<!-- The lab's carrier. Every call from the trunk rings the login "mobile", and its calls go to the
     trunk. Like most carriers, it sends requests to where the registration came from. -->
<document type="freeswitch/xml">
  <section name="configuration">
    <configuration name="modules.conf">
      <modules>
        <load module="mod_logfile"/>
        <load module="mod_sofia"/>
        <load module="mod_commands"/>
        <load module="mod_dptools"/>
        <load module="mod_dialplan_xml"/>
      </modules>
    </configuration>
    <configuration name="logfile.conf">
      <profiles>
        <profile name="default">
          <mappings>
            <map name="all" value="console,info,notice,warning,err,crit"/>
          </mappings>
        </profile>
      </profiles>
    </configuration>
    <configuration name="sofia.conf">
      <profiles>
        <profile name="telco">
          <settings>
            <param name="sip-ip" value="$${local_ip_v4}"/>
            <param name="rtp-ip" value="$${local_ip_v4}"/>
            <param name="sip-port" value="5060"/>
            <param name="sip-trace" value="yes"/>
            <param name="auth-calls" value="true"/>
            <param name="challenge-realm" value="telco.test"/>
            <param name="force-register-domain" value="telco.test"/>
            <param name="force-register-db-domain" value="telco.test"/>
            <param name="context" value="telco"/>
            <param name="dialplan" value="XML"/>
            <param name="codec-prefs" value="PCMU,PCMA"/>
            <param name="rtp-timer-name" value="soft"/>
            <param name="local-network-acl" value="loopback.auto"/>
            <param name="aggressive-nat-detection" value="true"/>
            <param name="NDLB-force-rport" value="true"/>
          </settings>
        </profile>
      </profiles>
    </configuration>
  </section>
  <section name="directory">
    <domain name="telco.test">
      <params>
        <param name="password" value="secret"/>
      </params>
      <users>
        <user id="trunk"/>
        <user id="mobile"/>
      </users>
    </domain>
  </section>
  <section name="dialplan">
    <context name="telco">
      <extension name="all">
        <condition field="${sip_auth_username}" expression="^mobile$">
          <action application="set" data="effective_caller_id_number=+13125550177"/>
          <action application="export" data="sip_invite_to_uri=&lt;sip:+${destination_number}@telco.test&gt;"/>
          <action application="bridge" data="${sofia_contact(telco/trunk@telco.test)}"/>
          <anti-action application="bridge" data="${sofia_contact(telco/mobile@telco.test)}"/>
        </condition>
      </extension>
    </context>
  </section>
</document>
