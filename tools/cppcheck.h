/* What cppcheck can't see in system headers: enough of sys/queue.h to parse the structs. Read by tools/lint only. */
#define TAILQ_HEAD(name, type) struct name { struct type *first; }
#define TAILQ_ENTRY(type) struct { struct type *next; }
#define LIST_HEAD(name, type) struct name { struct type *first; }
#define LIST_ENTRY(type) struct { struct type *next; }
/* cppcheck 2.17 knows this only in C23. */
#define __has_include(header) 0
