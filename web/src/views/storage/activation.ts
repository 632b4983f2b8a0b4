import { path, request } from '../../api';
import type { FormSpec } from '../../parts/manage';
import { storageOf } from '../guests/disks';
import { t } from './texts';

/** Gives a node the lease of a volume that its guest already uses. */
export const activateForm = (volid: string, node: string): FormSpec => ({
  title: t('activateOn', { node }),
  intro: t('activateHelp', { node, volume: volid }),
  command: ['activate', volid, '--node', node],
  run: () => request('POST', path`/nodes/${node}/storage/${storageOf(volid)}/activate`, { volume: volid }),
});

/** Ends a node's use of a volume. The daemon refuses that while a guest or a process has the volume open. */
export const deactivateForm = (volid: string, node: string): FormSpec => ({
  title: t('deactivateOn', { node }),
  intro: t('deactivateHelp', { node, volume: volid }),
  command: ['deactivate', volid, '--node', node],
  run: () => request('POST', path`/nodes/${node}/storage/${storageOf(volid)}/deactivate`, { volume: volid }),
});
