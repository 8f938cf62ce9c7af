<!-- dialplan/fipple/overload.xml: refuses new calls while fipple_overload.lua says so, and above
     fipple_max_sessions. FreeSWITCH's own limits would refuse emergency calls too. -->
<include>
  <!-- The clock's last digit picks one new call in ten. -->
  <extension name="fipple_samples" continue="true">
    <condition field="${strmicroepoch()}:${fipple_epoch}${fipple_call}:${uuid}" expression="^\d+7::[\w.@-]+$"/>
    <condition field="${lua(fipple_overload.lua ${uuid})}" expression="^"/>
  </extension>
  <extension name="fipple_sheds">
    <condition field="${fipple_sheds_at}:${fipple_epoch}${fipple_call}" expression="^[^:]+:$"/>
    <condition field="destination_number" expression="^(?!fipple~emergency$)"/>
    <condition field="${strmicroepoch()}" expression="^(?:${fipple_sheds_at})">
      <action application="respond" data="503 Overloaded"/>
    </condition>
  </extension>
  <extension name="fipple_overload">
    <condition field="${fipple_max_sessions}:${fipple_epoch}${fipple_call}" expression="^\d+:$"/>
    <condition field="destination_number" expression="^(?!fipple~emergency$)"/>
    <condition field="${cond(${regex(${status()}|([0-9]+) session.s. - peak|%1)} > ${fipple_max_sessions} ? full : free)}" expression="^full$">
      <action application="respond" data="503 Maximum Calls In Progress"/>
    </condition>
  </extension>
</include>
