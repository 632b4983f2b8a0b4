import { useCluster } from '../../api';
import type { Storage } from './model';

/** A node of a shared storage that does not answer. Only that node knows the guests of its libvirt. */
export const useAwayNode = (storage?: Storage) =>
  useCluster().nodes.find(({ name, online }) => {
    const row = storage?.rows.find(({ node }) => node === name);
    return storage?.isShared && row?.state !== 'disabled' && (!online || !!row?.node_reason);
  })?.name;
