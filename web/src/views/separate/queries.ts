import { path, useApi, useObstacle, useUser } from '../../api';
import type { Separation } from './model';
import { t } from './texts';

/** Both the page's address and its path in the API. */
export const separationPath = (node: string) => path`/cluster/separate/${node}`;

/** Events tell when a command begins and ends, but not each of its steps. */
export const useSeparations = () =>
  useApi<Separation[]>(
    '/cluster/separate',
    {},
    {
      refetchInterval: ({ state }) => (state.data?.some((row) => row.state === 'running') ? 1000 : 10_000),
    },
  );

export function useSeparateObstacle() {
  const obstacle = useObstacle()({});
  return useUser() === 'root@pam' ? obstacle : t('needsRoot');
}
