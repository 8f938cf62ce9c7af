<!-- dialplan/default/00_fipple.xml: hands calls to 5050 to fipple, and sends them to a fallback if
     no node controls them.

     Keep inline="true" where it is set. These actions run while FreeSWITCH reads the dialplan,
     before the call executes anything. Otherwise a node might take the call before all variables
     are set, and the dialplan would then overwrite the node's values. -->
<include>
  <!-- The flow of a call that somebody has transferred is over. The next extension may choose another
       one, even the same. -->
  <extension name="fipple_flow_is_over" continue="true">
    <condition field="${fipple_left}:${fipple_flow}" expression="^(.+):\1$">
      <action application="multiset" data="^^;fipple_flow=;fipple_left=" inline="true"/>
    </condition>
  </extension>
  <extension name="fipple">
    <condition field="destination_number" expression="^5050$"/>
    <!-- Your dialplan can choose the flow: it sets fipple_flow before it transfers the call here. -->
    <condition field="${fipple_flow}" expression="^$" break="never">
      <action application="set" data="fipple_flow=welcome" inline="true"/>
    </condition>
    <!-- A call that has been here before. It keeps its epoch, because an epoch must never fall. A
         node has to take the call again, which raises the epoch. If no node does so within ten
         seconds, the timer sends the call to the fallback. -->
    <condition field="${fipple_epoch}:${fipple_done}" expression="^\d+:\d" break="never">
      <action application="set" data="fipple_timer=${sched_api(+10 fipple-${uuid} lua fipple_fallback.lua ${uuid} ${fipple_epoch} fipple_fallback XML default)}" inline="true"/>
    </condition>
    <!-- From here on this is a call of its own, even if it was a leg of another call before. The legs
         that it dials belong to it. FreeSWITCH builds two large events for each application, so a
         new call gets its variables from a command in the argument of park. Keep the epoch last.
         echo removes the line break from the reply, which `show channels` would print.

         A new call gets the epoch 0 and a timer. A node that takes the call cancels the timer. It
         needs mod_lua and the scripts. Without them, use sched_transfer instead. fipple does not
         cancel such a timer: your flow or application has to run sched_del with the ID in
         last_sched_id. -->
    <condition field="${fipple_epoch}" expression="^$" break="on-true">
      <action application="park" data="${echo(${uuid_setvar_multi(${uuid} fipple_left=${fipple_flow};fipple_timer=${sched_api(+10 fipple-${uuid} lua fipple_fallback.lua ${uuid} 0 fipple_fallback XML default)};fipple_done=0;fipple_context=${context};fipple_call=;nolocal:fipple_call=${uuid};export_vars=nolocal:fipple_call,${export_vars};continue_on_fail=true;fipple_epoch=0)})}"/>
      <anti-action application="multiset" data="^^;fipple_left=${fipple_flow};fipple_done=0;fipple_context=${context};fipple_call=;nolocal:fipple_call=${uuid};export_vars=nolocal:fipple_call,${export_vars};continue_on_fail=true" inline="true"/>
    </condition>
    <condition>
      <action application="park"/>
    </condition>
  </extension>
  <!-- Calls that no node controls come here. Change this to what your callers need: a queue, a
       phone, an announcement. Do not send them back to 5050. -->
  <extension name="fipple_fallback">
    <condition field="destination_number" expression="^fipple_fallback$">
      <action application="answer"/>
      <action application="playback" data="tone_stream://%(500,500,480,620);loops=10"/>
      <action application="hangup" data="NORMAL_TEMPORARY_FAILURE"/>
    </condition>
  </extension>
</include>
