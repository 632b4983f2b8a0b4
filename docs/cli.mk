# The completion of the commands, which they list themselves; and how the tests of cli/ are linked.
CLI_LIB_OBJ := $(filter-out $(B)/obj/cli/main.o,$(CLI_SRC:%.c=$(B)/obj/%.o))

$(B)/obj/cli/codes.o: docs/reference/codes.md

$(B)/libcli.a: $(CLI_LIB_OBJ)
	$(Q)rm -f $@ && $(AR) rcs $@ $^

$(B)/pvesm.bash-completion: $(B)/pvesm
	$(Q)$(B)/pvesm --dump-completion > $@

# Beside Proxmox VE it must neither run nor complete pvesm, which is another program there.
$(B)/storagectl.bash-completion: $(B)/pvesm.bash-completion
	$(Q)sed s/pvesm/storagectl/g $< > $@

$(B)/pvecm.bash-completion $(B)/pveum.bash-completion $(B)/ha-manager.bash-completion: $(B)/%.bash-completion: $(B)/% $(B)/pvesm
	$(Q)$< --dump-completion > $@
	$(Q)sed -i s/pvesm/$*/g $@

.PHONY: cli-docs
cli-docs: man-pages $(patsubst %,$(B)/%.bash-completion,ha-manager pvesm pvecm pveum storagectl) ## manual pages and bash completion

# More specific than the Makefile's rule for tests/unit, so it wins.
$(B)/tests/unit/cli/%: $(B)/obj/tests/unit/cli/%.o $(B)/libcli.a $(B)/libstoraged.a
	$(link_unit_test) $(LIBS_PVESM)

$(B)/tests/fuzz/fuzz-answer: $(CLI_LIB_OBJ)
build-fuzz/fuzz-answer: $(CLI_LIB_OBJ:$(B)/%=build-fuzz/%)
