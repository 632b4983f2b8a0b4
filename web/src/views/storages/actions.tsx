import { lazy, Suspense, useState } from 'react';
import { navigate } from 'wouter/use-browser-location';
import { type Need, path, request, useApi, useChange, useObstacle } from '../../api';
import type { Answer } from '../../api/types';
import { clockTime } from '../../i18n/format';
import { word } from '../../i18n/words';
import type { Action } from '../../parts/actions';
import { ErrorNote } from '../../parts/feedback';
import type { Storage } from './model';
import { storageAddress } from './names';
import { t } from './texts';

const RemoveStorage = lazy(async () => ({ default: (await import('./remove')).RemoveStorage }));
const WithdrawStorage = lazy(async () => ({ default: (await import('./remove')).WithdrawStorage }));
const Management = lazy(async () => ({ default: (await import('./management')).Management }));

export const MANAGE_STORAGES: Need = { privilege: 'Datastore.Allocate', path: '/storage' };

const enable = ({ id }: Storage) => request('PUT', path`/storage/${id}`, { delete: 'disable' });

const checkNow = ({ id, rows }: Storage) =>
  Promise.all(
    rows
      .filter((row) => !row.node_reason && row.state !== 'disabled')
      .map(({ node }) => request('GET', path`/nodes/${node}/storage/${id}/status`, { fresh: true })),
  );

/** A storage's menu. `outcome` shows the dialogs and errors of its actions. */
export function useStorageActions() {
  const obstacleOf = useObstacle();
  const obstacle = obstacleOf(MANAGE_STORAGES);
  const [removing, setRemoving] = useState<string>();
  const [disabling, setDisabling] = useState<string>();
  const [managing, setManaging] = useState<string>();
  const version = useApi<Answer<'/version'>>('/version', undefined, { staleTime: Infinity });
  const isBesidePve = version.data?.command === 'storagectl';
  const change = useChange(enable);
  const check = useChange(checkNow);

  const actionsOf = (storage: Storage): Action[] => [
    { label: word('edit'), obstacle, run: () => navigate(`${storageAddress(storage.id)}/settings`) },
    storage.isDisabled
      ? { label: t('enable'), obstacle, run: () => change.mutate(storage) }
      : { label: `${t('disable')}…`, obstacle, run: () => setDisabling(storage.id) },
    {
      label: t('checkNow'),
      obstacle: obstacleOf({ privilege: 'Datastore.Audit', path: `/storage/${storage.id}`, readOnly: true }),
      run: () => check.mutate(storage),
    },
    ...(storage.type === 'lvm' && storage.isShared
      ? [{ label: t('group'), run: () => navigate('/san/groups') }]
      : []),
    ...(isBesidePve ? [{ label: t('management'), obstacle, run: () => setManaging(storage.id) }] : []),
    { label: t('drain'), obstacle, run: () => navigate(path`/storage/${storage.id}/drain`) },
    { label: `${word('remove')}…`, obstacle, isDanger: true, run: () => setRemoving(storage.id) },
  ];
  const outcome = (
    <Suspense>
      <ErrorNote error={change.error ?? check.error} />
      {(check.isPending || check.isSuccess) && (
        <p className="dim check-note" role="status">
          {t(check.isPending ? 'checking' : 'checkedAt', {
            id: check.variables.id,
            time: clockTime(check.submittedAt / 1000),
          })}
        </p>
      )}
      {disabling && (
        <WithdrawStorage
          id={disabling}
          run={() => request('PUT', path`/storage/${disabling}`, { disable: true })}
          command={['pvesm', 'set', disabling, '--disable', '1']}
          onClose={() => setDisabling(undefined)}
        />
      )}
      {managing && <Management id={managing} onClose={() => setManaging(undefined)} />}
      {removing && <RemoveStorage id={removing} onClose={() => setRemoving(undefined)} />}
    </Suspense>
  );
  return { actionsOf, outcome };
}
