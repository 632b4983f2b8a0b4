import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import { type ApiError, path, request, useApi, useObstacle } from '../../api';
import { list, size } from '../../i18n/format';
import { word } from '../../i18n/words';
import { ActionButton } from '../../parts/actions';
import { Dialog } from '../../parts/dialog';
import { openDialog } from '../../parts/dialog-host';
import { Loaded } from '../../parts/feedback';
import { SelectField } from '../../parts/field';
import { type Field, FormDialog, type FormSpec, named, type Values } from '../../parts/manage';
import { Checkbox } from '../../pf';
import { sizeParam } from '../storage/size-param';
import { t as storageText } from '../storage/texts';
import { CEPH } from './sources';
import { t } from './texts';
import type { Definition, Pool } from './types';

export const MODIFY = { privilege: 'Sys.Modify', path: '/' };

const APPLICATIONS = named(['rbd', 'cephfs', 'rgw']);
const GIB = 2 ** 30;

const poolRoute = (name: string) => CEPH + path`/pool/${name}`;
const onCluster = (storage?: string) => (storage ? ['--storage', storage] : []);

export const ApplicationField = (props: { value: string; onChange: (value: string) => void }) => (
  <SelectField name="application" label={t('purpose')} options={APPLICATIONS} {...props} />
);

const copiesField = (name: string, label: string): Field => ({
  name,
  label,
  kind: 'number',
  objection: (text) => (/^([1-9]|10)$/.test(text.trim()) ? undefined : t('invalidCopies')),
});

const warnOfOneCopy = (copies?: string) => (copies?.trim() === '1' ? [t('oneCopyWarning')] : []);

const createForm = (storage?: string): FormSpec => ({
  title: t('create'),
  fields: [
    { name: 'name', label: word('name'), isKey: true, isRequired: true },
    { name: 'application', label: t('purpose'), options: APPLICATIONS },
    { ...copiesField('size', t('copies')), help: t('byDefault') },
    {
      name: 'with-storage',
      label: t('withStorage'),
      kind: 'flag',
      isLocal: true,
      when: ({ application }) => application === 'rbd',
    },
  ],
  derive: ({ name = '', application, 'with-storage': isWanted }) => ({
    'add-storage': isWanted === '1' && application === 'rbd' ? name.trim() : '',
    storage: storage ?? '',
  }),
  warnings: (values) => warnOfOneCopy(values.size),
  command: ['ceph', 'pool', 'add'],
  run: (params) => request('POST', `${CEPH}/pool`, params),
});

export const CreatePoolButton = ({ storage, variant }: { storage?: string; variant?: 'secondary' }) => (
  <ActionButton
    variant={variant}
    obstacle={useObstacle()(MODIFY)}
    onClick={() => openDialog((onClose) => <FormDialog {...createForm(storage)} onClose={onClose} />)}
  >
    {t('create')}
  </ActionButton>
);

/** Empty means no limit, which Ceph knows as 0. */
const quotaBytes = (gibibytes = '') => String(Math.ceil(Number(gibibytes.replace(',', '.')) * GIB));

export function editForm(pool: Pool, storage?: string): FormSpec {
  const name = pool.pool_name;
  const title = t('change', { pool: name });
  const isRaised = (values: Values) => Number(values.min_size) > pool.min_size;
  const minimum = copiesField('min_size', t('minimum'));
  return {
    title,
    verb: title,
    fields: [
      { ...copiesField('size', t('copies')), isRequired: true, when: () => pool.type === 'replicated' },
      {
        ...minimum,
        help: t('minimumHelp'),
        isRequired: true,
        // The new copies do not exist yet.
        objection: (text) =>
          minimum.objection?.(text) ??
          (Number(text) > pool.size ? t('copiesFirst', { n: pool.size }) : undefined),
      },
      {
        name: 'quota',
        label: t('quotaInGib'),
        help: t('quotaHelp', { size: size(pool.stored ?? 0) }),
        isLocal: true,
        objection: (text) => (sizeParam(text) ? undefined : storageText('invalidSize')),
      },
      { name: 'quota-objects', label: t('quotaObjects'), help: t('noLimit'), kind: 'number' },
    ],
    current: {
      size: pool.size,
      min_size: pool.min_size,
      quota: pool.quota_max_bytes ? Math.ceil((pool.quota_max_bytes / GIB) * 100) / 100 : '',
      'quota-objects': pool.quota_max_objects || '',
    },
    derive: (values) => ({
      'quota-bytes': quotaBytes(values.quota),
      'quota-objects': values['quota-objects']?.trim() || '0',
    }),
    warnings: (values) => (pool.size > 1 ? warnOfOneCopy(values.size) : []),
    typeToConfirm: (values) => (isRaised(values) && Number(values.min_size) <= pool.size ? name : undefined),
    command: ['ceph', 'pool', 'set', name, ...onCluster(storage)],
    // With a new size, Ceph would choose the minimum itself.
    run: (params, { min_size }) =>
      request('PUT', poolRoute(name), { ...params, storage, ...(params.size && { min_size }) }),
  };
}

/** storaged names the Ceph user that it makes for a storage after that storage. */
function useOwnUser(storages: string[]) {
  const { data } = useApi<Definition[]>('/storage');
  return data?.find(({ storage, username }) => storages.includes(storage) && username === storage)?.storage;
}

/** A dry run tells at once why the pool has to stay, or which storages go with it. */
export function RemovePool({
  pool,
  storage,
  onClose,
}: {
  pool: Pool;
  storage?: string;
  onClose: () => void;
}) {
  const name = pool.pool_name;
  const title = word('removeNamed', { name });
  const mayRemoveStorages = !useObstacle()({ privilege: 'Datastore.Allocate', path: '/storage' });
  const trial = useQuery<{ storages: string[] }, ApiError>({
    queryKey: ['pool removal', storage, name],
    queryFn: ({ signal }) =>
      request('GET', `${poolRoute(name)}/removal`, { storage, remove_storages: mayRemoveStorages }, signal),
    gcTime: 0,
    staleTime: Infinity,
  });
  const storages = trial.data?.storages ?? [];
  const user = useOwnUser(storages);
  const [keepsUser, setKeepsUser] = useState(false);
  const client = keepsUser ? undefined : user;
  const removesStorages = storages.length > 0;
  return (
    <Dialog
      title={title}
      verb={title}
      danger
      typeToConfirm={trial.data && name}
      obstacle={trial.isPending ? word('loading') : trial.error?.message}
      onClose={onClose}
      command={[
        ...['pvesm', 'ceph', 'pool', 'remove', name, ...onCluster(storage)],
        ...(removesStorages ? ['--remove_storages'] : []),
        ...(client ? ['--client', client] : []),
      ]}
      run={() => request('DELETE', poolRoute(name), { storage, client, remove_storages: removesStorages })}
    >
      <Loaded query={trial}>
        {() => (
          <>
            <p>{t('removeHelp')}</p>
            {removesStorages && <p>{t('storagesGoToo', { storages: list(storages) })}</p>}
            {user && (
              <Checkbox
                id="pool-user"
                label={t('removeUser', { user })}
                isChecked={!keepsUser}
                onChange={(_, isOn) => setKeepsUser(!isOn)}
              />
            )}
          </>
        )}
      </Loaded>
    </Dialog>
  );
}
