import { path } from '../../api';
import type { Volume } from '../../api/types';

/** With a node: the storage as that node sees it. The tabs of a storage named "add" need that form, too. */
export const storageAddress = (id: string, node?: string) =>
  node || id === 'add' ? path`/nodes/${node ?? 'localhost'}/${id}` : path`/storage/${id}`;

/** "100/vm-100-disk-0.raw" */
export const volumeName = ({ volid }: Volume) => volid.slice(volid.indexOf(':') + 1);

/** "vm-100-disk-0.raw" */
export const shortName = (volume: Volume) => volumeName(volume).replace(/.*\//, '');

/** "104 erp" */
export const guestLabel = ({ vmid, name }: { vmid?: number; name?: string }) =>
  [vmid, name].filter(Boolean).join(' ');

export const splitList = (text = '') => text.split(',').filter(Boolean);
