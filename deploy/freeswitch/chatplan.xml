<!-- chatplan/fipple.xml: hands the text messages of phones to fipple.

     mod_sms uses the context "global" if the chatplan has none with the name of the SIP profile's
     context, usually "public". If yours has, copy this extension to its top. -->
<include>
  <context name="global">
    <extension name="fipple">
      <condition field="to" expression=".">
        <action application="lua" data="fipple_messages.lua"/>
      </condition>
    </extension>
  </context>
</include>
