import { lazy, Suspense, useState } from 'react';
import { navigate } from 'wouter/use-browser-location';
import { type Need, path, request, useChange, useObstacle } from '../../api';
import { refresh } from '../../api/queries';
import { word } from '../../i18n/words';
import type { Action } from '../../parts/actions';
import { ErrorNote } from '../../parts/feedback';
import type { Storage } from './model';
import { storageAddress } from './names';
import { t } from './texts';

const RemoveStorage = lazy(async () => ({ default: (await import('./remove')).RemoveStorage }));

export const MANAGE_STORAGES: Need = { privilege: 'Datastore.Allocate', path: '/storage' };

const toggle = ({ id, isDisabled }: Storage) =>
  request('PUT', path`/storage/${id}`, isDisabled ? { delete: 'disable' } : { disable: true });

/** A storage's menu. `outcome` shows the dialogs and errors of its actions. */
export function useStorageActions() {
  const obstacleOf = useObstacle();
  const obstacle = obstacleOf(MANAGE_STORAGES);
  const [removing, setRemoving] = useState<string>();
  const change = useChange(toggle);

  const actionsOf = (storage: Storage): Action[] => [
    { label: word('edit'), obstacle, run: () => navigate(`${storageAddress(storage.id)}/settings`) },
    { label: t(storage.isDisabled ? 'enable' : 'disable'), obstacle, run: () => change.mutate(storage) },
    {
      label: t('checkNow'),
      obstacle: obstacleOf({ privilege: 'Datastore.Audit', path: `/storage/${storage.id}`, readOnly: true }),
      run: () => {
        refresh((route) => route.endsWith(`/storage/${storage.id}/health`));
        navigate(`${storageAddress(storage.id)}/nodes`);
      },
    },
    { label: `${word('remove')}…`, obstacle, isDanger: true, run: () => setRemoving(storage.id) },
  ];
  const outcome = (
    <Suspense>
      <ErrorNote error={change.error} />
      {removing && <RemoveStorage id={removing} onClose={() => setRemoving(undefined)} />}
    </Suspense>
  );
  return { actionsOf, outcome };
}
