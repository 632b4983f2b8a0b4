# The plugin for Proxmox VE. It is found below /usr only, so another prefix gets it only where Proxmox VE is installed.
PVE_PLUGINS := $(DESTDIR)/usr/share/perl5/PVE/Storage/Custom

.PHONY: install-pve
install: $(if $(filter /usr,$(prefix))$(wildcard $(DESTDIR)/usr/share/perl5/PVE/Storage.pm),install-pve)
install-pve:
	install -D -m 0644 -t $(PVE_PLUGINS)/Storaged pve/Storaged/*.pm
	install -D -m 0644 -t $(PVE_PLUGINS) pve/StoragedPlugin.pm
	install -D -m 0755 -t $(DESTDIR)/usr/share/storaged pve/pve-check pve/pve-apt-check pve/pve-notify
	install -D -m 0644 -t $(DESTDIR)/usr/share/pve-manager/templates/default pve/templates/*.hbs
	install -D -m 0644 pve/apt.conf $(DESTDIR)$(sysconfdir)/apt/apt.conf.d/50storaged-pve
	install -D -m 0755 -t $(DESTDIR)/usr/sbin pve/storaged-emergency-start
	install -D -m 0644 -t $(DESTDIR)/usr/share/man/man8 pve/storaged-emergency-start.8
