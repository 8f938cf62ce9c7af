/* Stops a leak in OpenWrt's FreeSWITCH 1.10.12. The init script preloads this into it.
 *
 * OpenWrt's patch for PCRE2 frees the result of a match as if it were a match context. That loses
 * 20 KB for each condition in the dialplan, and a busy router runs out of memory within a day.
 * FreeSWITCH 1.11 does what this file does. */

/* Weak, because the shells that FreeSWITCH starts inherit this library, and have no PCRE2. */
__attribute__((weak)) void pcre2_match_data_free_8(void *match_data);

void switch_regex_match_free(void *match_data)
{
    pcre2_match_data_free_8(match_data);
}
