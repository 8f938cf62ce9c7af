# sysupgrade reads this file. Its tar fails if a listed file has gone, and the node takes CDRs and
# voicemail off the switch at any moment. So this lists only those that the node has left alone.
# shellcheck shell=dash disable=SC2086

FIPPLE_CDRS=/etc/fipple/switch/log/fipple_records/
FIPPLE_RECORDINGS=/etc/fipple/switch/recordings/fipple/

# A running node needs about five.
FIPPLE_WAIT_SECONDS=20

fipple_wait_for_node() {
	local seconds=0
	fipple_waiting=$(find $FIPPLE_CDRS $FIPPLE_RECORDINGS -type f 2>/dev/null)
	while [ -n "$fipple_waiting" ] && [ $((seconds += 1)) -le $FIPPLE_WAIT_SECONDS ]; do
		sleep 1
		fipple_waiting=$(find $fipple_waiting 2>/dev/null)
	done
}

# fipple_list_waiting LIST
fipple_list_waiting() {
	sed -i -e "\\,^$FIPPLE_CDRS,d" -e "\\,^$FIPPLE_RECORDINGS,d" "$1"
	[ -z "$fipple_waiting" ] || echo "$fipple_waiting" >>"$1"
}

sysupgrade_init_conffiles="fipple_wait_for_node $sysupgrade_init_conffiles fipple_list_waiting"
