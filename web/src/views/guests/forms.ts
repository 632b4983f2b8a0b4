// Starting and stopping guests, and bringing disks onto a storage.
import { path, request } from '../../api';
import type { Schema } from '../../api/types';
import { word } from '../../i18n/words';
import { type FormSpec, m, named, oneOf } from '../../parts/manage';
import { type Guest, labelOf } from './queries';
import { t } from './texts';

export function powerForms(guest: Guest): FormSpec[] {
  const { node, id } = guest;
  const name = labelOf(guest);
  if (!guest.running)
    return [
      {
        title: t('start'),
        intro: t('startHelp', { name, node }),
        run: () => request('POST', path`/nodes/${node}/qemu/${id}/status/start`),
      },
    ];
  return [
    {
      title: t('shutDown'),
      intro: t('shutDownHelp', { name }),
      run: () => request('POST', path`/nodes/${node}/qemu/${id}/status/shutdown`),
    },
    {
      title: t('switchOff'),
      intro: t('switchOffHelp', { name }),
      run: () => request('POST', path`/nodes/${node}/qemu/${id}/status/stop`),
    },
  ];
}

const ADVISES_FENCE = ['NODE_MAY_STILL_WRITE', 'NODE_LEFT_CLUSTER_AGO', 'NODE_MAY_RUNNING_QUORUM_OWN'];

export const recoverForm = (guest: Schema<'NodeGuest'>, nodes: string[]): FormSpec => ({
  title: t('startOn'),
  intro: t('startOnHelp', { name: labelOf(guest), node: guest.node }),
  fields: [
    { name: 'node', label: m('target'), options: oneOf(nodes), isRequired: true },
    { name: 'force', label: t('isOff', { node: guest.node }), kind: 'flag', help: t('isOffHelp') },
  ],
  run: ({ node, ...params }) =>
    request('POST', path`/nodes/${String(node)}/qemu/${guest.id}/status/recover`, params),
  reword: (error) => (error.hasCode(...ADVISES_FENCE) ? t('mayStillWrite', { node: guest.node }) : undefined),
});

const targetField = (storages: string[]) => ({
  name: 'target-storage',
  label: word('storage'),
  options: oneOf(storages),
  isRequired: true,
});

export const moveForm = (guest: Guest, storages: string[]): FormSpec => ({
  title: t('moveDisks'),
  intro: t('moveDisksHelp', { name: labelOf(guest) }),
  fields: [targetField(storages)],
  run: (params) => request('POST', path`/nodes/${guest.node}/move`, { ...params, guest: guest.id }),
});

export const cloneForm = (guest: Guest, storages: string[]): FormSpec => ({
  title: t('clone'),
  intro: t('cloneHelp', { name: labelOf(guest) }),
  fields: [
    { name: 'name', label: word('name'), isRequired: true },
    { name: 'linked', label: t('linkedClone'), kind: 'flag', help: t('linkedCloneHelp') },
    {
      name: 'storage',
      label: word('storage'),
      options: [{ value: '', label: t('sameStorage') }, ...named(storages)],
      when: (values) => values['linked'] === '0',
    },
  ],
  warns: true,
  run: (params) => request('POST', path`/nodes/${guest.node}/qemu/${guest.id}/clone`, params),
});

export const importForm = (nodes: string[], storages: string[]): FormSpec => ({
  title: t('importDisk'),
  intro: t('importDiskHelp'),
  fields: [
    { name: 'node', label: word('node'), options: oneOf(nodes), isRequired: true, isLocal: true },
    { name: 'file', label: t('path'), isRequired: true },
    targetField(storages),
  ],
  run: (params, { node = '' }) => request('POST', path`/nodes/${node}/move`, params),
});
