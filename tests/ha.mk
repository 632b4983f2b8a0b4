# The scenario player and the simulator of high availability (tests/ha/README.md). They link only the pure parts.
HA_CORE_OBJ := $(patsubst %,$(B)/obj/storaged/modules/ha-state/rules/%.o,agent cluster command decide evidence guard nodes place policy round steer) \
               $(patsubst %,$(B)/obj/storaged/%.o,base/alloc base/ignored base/parse base/str base/textfile core/nodes/proof-rules wire/config/ha-config wire/json wire/config/section)
HA_WORLD_OBJ := $(patsubst %.c,$(B)/obj/%.o,$(wildcard tests/ha/world*.c))

$(B)/tests/ha/scenario: $(B)/obj/tests/ha/scenario-main.o $(B)/obj/tests/ha/play.o
$(B)/tests/ha/simulate: $(B)/obj/tests/ha/sim-main.o $(B)/obj/tests/ha/sim.o
$(B)/tests/ha/scenario $(B)/tests/ha/simulate: $(HA_WORLD_OBJ) $(HA_CORE_OBJ)
	$(Q)mkdir -p $(@D)
	$(link) $^ -ljson-c

$(B)/tests/unit/ha-state/test-ha-scenarios: $(B)/obj/tests/ha/play.o $(HA_WORLD_OBJ)
$(B)/tests/unit/ha-state/test-ha-sim: $(B)/obj/tests/ha/sim.o $(HA_WORLD_OBJ)

test-binaries: $(B)/tests/ha/scenario $(B)/tests/ha/simulate

.PHONY: soak-ha
soak-ha: ## simulate high availability with SEEDS=100000 seeds
	$(Q)tests/ha/simulate $(or $(SEEDS),100000)
