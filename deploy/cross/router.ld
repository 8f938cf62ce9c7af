/* Puts the instances of large generic functions side by side, where xz finds what they share. The
   patterns match mangled names.

   Sorting all code would save more flash, but scatters what calls run over more pages than fit in
   16 MB. After a change, touch node/src/main.rs, build, and run soak-malta. */
OVERWRITE_SECTIONS {
    .text : {
        *(SORT_BY_NAME(.text.*5btree4node*))
        *(SORT_BY_NAME(.text.*5slice4sort*))
        *(SORT_BY_NAME(.text.unlikely.*))
        *(SORT_BY_NAME(.text.*6fipple3cli*))
        *(SORT_BY_NAME(.text.*6fipple6config*))
        *(SORT_BY_NAME(.text.*12clap_builder*))
        *(SORT_BY_NAME(.text.*4toml*))
        *(SORT_BY_NAME(.text.*5btree*))
        *(SORT_BY_NAME(.text.*10serde_json2de*))
        *(SORT_BY_NAME(.text.*9hashbrown3raw*))
        *(SORT_BY_NAME(.text.*5tokio7runtime4task*))
        *(SORT_BY_NAME(.text.*4axum*))
        *(.text .text.*)
    }
}

/* musl's dlsym is in assembler, and crashes when it is called at a fixed address. It only passes on
   to this function, which finds nothing in a static program. rustix then makes the system call. */
dlsym = __dlsym;
__dlsym_time64 = __dlsym;
