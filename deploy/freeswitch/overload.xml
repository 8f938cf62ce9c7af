<!-- dialplan/fipple/overload.xml: refuses new calls while fipple_overload.lua says so, and above
     fipple_max_sessions. FreeSWITCH's own limits would refuse emergency calls too, and a PSAP's
     callback. -->
<include>
  <!-- Until there is an overload, the UUID's last digit picks one new call in eight. Refusals alone
       could fill the CPU, so they run no application, leave no CDR, and mostly skip the script. -->
  <extension name="fipple_sheds">
    <condition field="${fipple_epoch}${fipple_call}${fipple_admitted}:${uuid}:${fipple_overloaded}" expression="^:[\w.@-]+(?:[07]:|:[\d,]+)$"/>
    <condition field="destination_number" expression="^(?!fipple~emergency$)"/>
    <condition regex="any">
      <regex field="${fipple_sheds_at}:${strmicroepoch()}" expression="^(\d+):\1"/>
      <regex field="${lua(fipple_overload.lua ${uuid})}" expression="^refuse$"/>
    </condition>
    <condition regex="any">
      <regex field="${fipple_device}" expression="."/>
      <regex field="${lua(fipple_callback.lua admit ${uuid})}" expression="^(?!admitted$)"/>
    </condition>
    <condition field="${uuid_setvar(${uuid} process_cdr false)}${uuid_kill(${uuid} SWITCH_CONGESTION)}" expression="^"/>
  </extension>
  <extension name="fipple_overload">
    <condition field="${fipple_max_sessions}:${fipple_epoch}${fipple_call}" expression="^\d+:$"/>
    <condition field="destination_number" expression="^(?!fipple~emergency$)"/>
    <condition field="${cond(${regex(${status()}|([0-9]+) session.s. - peak|%1)} > ${fipple_max_sessions} ? full : free)}" expression="^full$"/>
    <condition regex="any">
      <!-- A profile can take the UUID from the Call-ID, and mod_lua pastes it into Lua source. -->
      <regex field="${uuid}" expression="[^\w.@-]"/>
      <regex field="${fipple_device}" expression="."/>
      <regex field="${lua(fipple_callback.lua admit ${uuid})}" expression="^(?!admitted$)"/>
      <action application="respond" data="503 Maximum Calls In Progress"/>
    </condition>
  </extension>
</include>
