// The forms that switch HA and its fencing.
import { request } from '../../api';
import { choices, type FormSpec } from '../../parts/manage';
import { t } from './texts';

export const armForm = (): FormSpec => ({
  title: t('arm'),
  intro: t('armHelp'),
  command: ['ha', 'crm-command', 'arm-ha'],
  run: () => request('POST', '/cluster/ha/status/arm-ha'),
});

export const disarmForm = (): FormSpec => ({
  title: t('disarm'),
  intro: t('disarmHelp'),
  fields: [
    { name: 'resource-mode', label: t('meanwhile'), options: choices(['freeze', 'ignore'], t), isKey: true },
  ],
  command: ['ha', 'crm-command', 'disarm-ha'],
  run: (params) => request('POST', '/cluster/ha/status/disarm-ha', params),
});

export const fencingForm = (mode: 'ha' | 'manual'): FormSpec => ({
  title: t(mode === 'ha' ? 'auto' : 'manual'),
  intro: t(mode === 'ha' ? 'autoHelp' : 'manualHelp'),
  danger: true,
  command: ['fencing', 'set', '--mode', mode],
  run: () => request('PUT', '/cluster/fence', { mode }),
});
