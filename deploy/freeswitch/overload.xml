<!-- dialplan/fipple/overload.xml: refuses new calls above fipple_max_sessions. FreeSWITCH's own
     limit is higher, because it would refuse emergency calls too. -->
<include>
  <extension name="fipple_overload">
    <condition field="${fipple_max_sessions}:${fipple_epoch}${fipple_call}" expression="^\d+:$"/>
    <condition field="destination_number" expression="^(?!fipple~emergency$)"/>
    <condition field="${cond(${regex(${status()}|([0-9]+) session.s. - peak|%1)} > ${fipple_max_sessions} ? full : free)}" expression="^full$">
      <action application="respond" data="503 Maximum Calls In Progress"/>
    </condition>
  </extension>
</include>
