<!-- dialplan/fipple/entrance.xml: the first condition of each extension that takes a call from SIP.
     It runs fipple_entrance.lua if the caller profile has text that FreeSWITCH would parse.

     The profile's fields are named without a dollar sign, which would expand what they contain. -->
<include>
  <condition regex="any" break="never">
    <regex field="caller_id_name" expression="[\x00-\x1f\x7f&quot;$%/:&lt;>@\x5c{}]"/>
    <regex field="caller_id_number" expression="[^\w+*#.@-]"/>
    <regex field="destination_number" expression="[^\w+*#.;=~-]"/>
    <regex field="rdnis" expression="[^\w+*#.;=~-]"/>
    <regex field="${sip_from_display}${sip_P-Asserted-Identity}${sip_Remote-Party-ID}" expression="%"/>
    <action application="lua" data="fipple_entrance.lua" inline="true"/>
  </condition>
</include>
