<!-- dialplan/public/zz_fipple_servers.xml: hands fipple the calls from the servers of trunks, whose
     addresses fipple_resolver.lua notes. This file comes last: any tenant can name any server, and
     must not take calls away from your own extensions. -->
<include>
  <extension name="fipple_servers">
    <condition field="${hash(select/fipple_servers/${sip_network_ip})}" expression="="/>
    <condition field="destination_number" expression="^(\+?[\w.*#-]{1,64})(?:;.*)?$">
      <!-- Tells nodes that no operator has approved the address. No account can have this realm. -->
      <action application="set" data="sip_req_host=[unapproved]"/>
      <action application="transfer" data="$1 XML fipple_carriers"/>
    </condition>
  </extension>
</include>
