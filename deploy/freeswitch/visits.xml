<!-- dialplan/fipple/visits.xml: the whole dialplan of the profile fipple_visitors. The directory sets
     the variables for each visit. -->
<document type="freeswitch/xml">
  <section name="dialplan">
    <!-- FreeSWITCH takes this context for any that it does not find. -->
    <context name="global">
      <extension name="fipple_visit">
        <condition field="${fipple_visit_numbers}" expression="^[\d+]">
          <anti-action application="respond" data="403 Forbidden"/>
        </condition>
        <condition field="${fipple_visit_numbers}|:${destination_number}" expression="^(?:[^:]*\|)?(\+?\d+)\|[^:]*:\1$">
          <action application="set" data="limit_ignore_transfer=true"/>
          <action application="limit" data="hash fipple_visits ${fipple_visit} 1 !USER_BUSY"/>
          <action application="limit" data="hash fipple_buttons ${fipple_button} ${fipple_button_calls} !USER_BUSY"/>
          <!-- What a visitor says about himself must open no mailbox. -->
          <action application="set_profile_var" data="caller_id_number=anonymous"/>
          <action application="set_profile_var" data="caller_id_name=${effective_caller_id_name}"/>
          <!-- A closed tab sends no BYE (in ms). -->
          <action application="multiset" data="^^;fipple_carrier=web;force_transfer_context=fipple_phones;media_timeout=30000;sip_copy_custom_headers=false"/>
          <action application="transfer" data="$1 XML fipple_phones"/>
          <anti-action application="respond" data="403 Forbidden"/>
        </condition>
      </extension>
    </context>
  </section>
</document>
