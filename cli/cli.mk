# What the commands and the daemon learn from each other at build time (decision 0030). The steps, in their order:
# the tables of commands -> command-words.c -> libstoraged.a -> api-routes.c -> pvesm
GENERATED := $(B)/generated

# Each cli/commands/verbs-NAME.c defines NAME_commands: cli/verbs.h.
COMMAND_FILES := $(sort $(wildcard cli/commands/verbs-*.c))
%/obj/cli/verbs.o: private CPPFLAGS_OURS += -DALL_COMMANDS='$(foreach f,$(COMMAND_FILES:cli/commands/verbs-%.c=%),COMMANDS($(subst -,_,$(f))))'
# The time of the folder changes when a file is added, renamed or removed.
$(B)/obj/cli/verbs.o build-fuzz/obj/cli/verbs.o: cli/commands

$(B)/obj/tools/%.o: tools/%.c
	$(Q)mkdir -p $(@D)
	$(if $(Q),@echo "  CC      $<")
	$(Q)$(CC) $(CPPFLAGS_OURS) -Istoraged -I. $(CPPFLAGS) $(CFLAGS_OURS) $(CFLAGS) -c -o $@ $<

$(B)/obj/$(GENERATED)/%.o: $(GENERATED)/%.c
	$(Q)mkdir -p $(@D)
	$(if $(Q),@echo "  CC      $<")
	$(Q)$(CC) $(CPPFLAGS_OURS) -Istoraged -I. $(CPPFLAGS) $(CFLAGS_OURS) $(CFLAGS) -c -o $@ $<

$(GENERATED)/released-commands.c: cli/released.awk tests/data/old-commands.txt
	$(Q)mkdir -p $(@D)
	$(if $(Q),@echo "  GEN     $@")
	$(Q)awk -f $^ > $@.new && mv $@.new $@

CLI_SRC += $(GENERATED)/released-commands.c
CLI_OBJ += $(B)/obj/$(GENERATED)/released-commands.o

# libstoraged.a contains the output of command-words, so that program gets only the layers that cli/ may use.
$(B)/libwire.a: $(filter $(B)/obj/storaged/base/% $(B)/obj/storaged/wire/%,$(LIB_OBJ))
	$(Q)rm -f $@ && $(AR) rcs $@ $^

$(B)/command-words: $(B)/obj/tools/command-words.o $(filter-out $(B)/obj/cli/main.o,$(CLI_OBJ)) $(B)/libwire.a
	$(link) $^ $(LIBS_PVESM)

$(B)/api-routes: $(B)/obj/tools/api-routes.o $(B)/libstoraged.a
	$(link) $^ $(LIBS_STORAGED)

# A source is replaced only if its text changes. Otherwise each edit in cli/ would link all programs again.
$(GENERATED)/command-words.stamp $(GENERATED)/api-routes.stamp: $(GENERATED)/%.stamp: $(B)/%
	$(Q)mkdir -p $(@D)
	$(if $(Q),@echo "  GEN     $(@:.stamp=.c)")
	$(Q)$< > $@
	$(Q)cmp -s $@ $(@:.stamp=.c) || cp $@ $(@:.stamp=.c)

$(GENERATED)/command-words.c $(GENERATED)/api-routes.c: %.c: %.stamp ;

LIB_SRC += $(GENERATED)/command-words.c
LIB_OBJ += $(B)/obj/$(GENERATED)/command-words.o
CLI_SRC += $(GENERATED)/api-routes.c
CLI_OBJ += $(B)/obj/$(GENERATED)/api-routes.o
