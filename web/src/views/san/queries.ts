import { useMemo } from 'react';
import { path, useApi } from '../../api';
import { isOnSan, withEnds } from './model';
import type { LunDetail, NodePorts, San } from './types';

/** What changing a LUN takes. */
export const MODIFY = { privilege: 'Sys.Modify', path: '/' };

export const lunPage = (wwid: string) => path`/san/${wwid}`;
export const lunRoute = (wwid: string) => path`/cluster/luns/${wwid}`;

export function useSan() {
  const { data, error } = useApi<San>('/cluster/luns', { summary: true });
  return {
    data: useMemo(() => data && { ...data, luns: withEnds(data.luns.filter(isOnSan)) }, [data]),
    error,
  };
}

export const useLun = (wwid: string | undefined) => useApi<LunDetail>(wwid ? lunRoute(wwid) : undefined);

export const usePorts = () => useApi<NodePorts[]>('/cluster/ports');
