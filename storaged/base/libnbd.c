/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Loads libnbd at run time. */
#include "base/libnbd.h"

#include <dlfcn.h>
#include <errno.h>

#include "base/message.h"

#define LIBRARY "libnbd.so.0"

Libnbd nbd;

#define ROW(name) { "nbd_" #name, (void **) &nbd.name },
static const struct {
        const char *name;
        void **to;
} functions[] = { LIBNBD_EACH_FUNCTION(ROW) };

int libnbd_load(struct storaged_error *err)
{
        void *library = nbd.library ? nbd.library : dlopen(LIBRARY, RTLD_NOW | RTLD_LOCAL);

        if (!library)
                return error_set(err, -ENOPKG,
                                 MSG(CANNOT_READ_IMAGES_LOADING,
                                     "can't read images without " LIBRARY
                                     ", and loading it failed (%s): is the package libnbd0 installed?"),
                                 dlerror());
        for (size_t i = 0; !nbd.library && i < sizeof(functions) / sizeof(functions[0]); i++) {
                *functions[i].to = dlsym(library, functions[i].name);
                if (!*functions[i].to) {
                        (void) dlclose(library);
                        return error_set(err, -ENOPKG,
                                         MSG(HAS_NO_FUNCTION, LIBRARY " has no function %s: is it too old?"),
                                         functions[i].name);
                }
        }
        nbd.library = library;
        return 0;
}
