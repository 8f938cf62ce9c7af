<!-- dialplan/fipple/site.xml: what fipple cannot know about this site. Edit it, then run reloadxml.
     `fipple switch install` never overwrites it.

     fipple_emergency_numbers: calls from phones to these numbers go straight to the gateway below,
     without any fipple node. No account can use them as extensions. 9911 and 0112 work too.

     fipple_emergency_gateway: a gateway that `sofia status` lists. For phones that are at another
     site, the field pvt_emergency_gateway of the account, user or device names another one. If the
     gateway does not take the call, fipple_second_emergency_gateway gets it.

     fipple_emergency_test_number: the carrier's test number. It takes the same path.

     fipple_carriers: the addresses of carriers that send calls without logging in, separated by
     commas, such as 192.0.2.10/32,198.51.100.0/24. -->
<include>
  <X-PRE-PROCESS cmd="set" data="fipple_emergency_numbers=911|112|999|000"/>
  <X-PRE-PROCESS cmd="set" data="fipple_emergency_gateway=emergency"/>
  <X-PRE-PROCESS cmd="set" data="fipple_second_emergency_gateway="/>
  <X-PRE-PROCESS cmd="set" data="fipple_emergency_test_number="/>
  <X-PRE-PROCESS cmd="set" data="fipple_carriers="/>
</include>
