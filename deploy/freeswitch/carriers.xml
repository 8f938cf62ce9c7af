<!-- dialplan/public/00_fipple_carriers.xml: hands calls from carriers to fipple. A carrier is a
     gateway, an address in fipple_carriers in dialplan/fipple/site.xml, or an address of an
     account's carrier. All other calls go on through the context "public". -->
<include>
  <X-PRE-PROCESS cmd="include" data="../fipple/overload.xml"/>
  <extension name="fipple_carriers">
    <condition field="${sip_gateway}:${acl(${sip_network_ip} ${fipple_carriers})}" expression="^.+:|:true$"/>
    <X-PRE-PROCESS cmd="include" data="../fipple/entrance.xml"/>
    <X-PRE-PROCESS cmd="include" data="../fipple/carrier_call.xml"/>
    <!-- What follows a semicolon is about the number, and no part of it. -->
    <condition field="destination_number" expression="^(\+?[\w.*#-]{1,64})(?:;.*)?$">
      <action application="transfer" data="$1 XML fipple_carriers"/>
    </condition>
  </extension>
  <!-- Calls from other switches have such numbers. One of the files below takes them. -->
  <extension name="fipple_switch_entrance" continue="true">
    <condition field="destination_number" expression="^(?:[\w.-]+\*[\w.-]+|fipple~.+)$"/>
    <X-PRE-PROCESS cmd="include" data="../fipple/entrance.xml"/>
  </extension>
  <!-- The attached node writes these files with scripts/fipple_carriers.lua. -->
  <X-PRE-PROCESS cmd="include" data="$${storage_dir}/fipple_addresses.*.xml"/>
</include>
