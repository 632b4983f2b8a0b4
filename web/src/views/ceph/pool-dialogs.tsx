import { useState } from 'react';
import { path, request, useObstacle } from '../../api';
import { word } from '../../i18n/words';
import { ActionButton } from '../../parts/actions';
import { Dialog } from '../../parts/dialog';
import { SelectField, TextField } from '../../parts/field';
import { m } from '../../parts/manage/texts';
import { Checkbox } from '../../pf';
import { CEPH } from './sources';
import { t } from './texts';
import type { Pool } from './types';

/** Ceph has a quorum of its own. */
export const MODIFY = { privilege: 'Sys.Modify', path: '/', readOnly: true };

interface Props {
  storage?: string;
  onClose: () => void;
}

const poolRoute = (name: string) => CEPH + path`/pool/${name}`;

function command(verb: string, name: string, params: Record<string, string | undefined>): string[] {
  const options = Object.entries(params).flatMap(([key, value]) => (value ? [`--${key}`, value] : []));
  return ['pvesm', 'ceph', 'pool', verb, name, ...options];
}

export const ApplicationField = (props: { value: string; onChange: (value: string) => void }) => (
  <SelectField
    name="application"
    label={t('purpose')}
    options={['rbd', 'cephfs', 'rgw'].map((value) => ({ value, label: value }))}
    {...props}
  />
);

function CreatePool({ storage, onClose }: Props) {
  const [name, setName] = useState('');
  const [application, setApplication] = useState('rbd');
  const [size, setSize] = useState('');
  const [withStorage, setWithStorage] = useState(false);
  const params = {
    storage,
    application,
    size: size || undefined,
    'add-storage': withStorage && application === 'rbd' ? name : undefined,
  };
  return (
    <Dialog
      title={t('create')}
      verb={t('create')}
      onClose={onClose}
      command={command('add', name, params)}
      run={() => request('POST', `${CEPH}/pool`, { name, ...params })}
    >
      <TextField name="name" label={word('name')} value={name} onChange={setName} isRequired />
      <ApplicationField value={application} onChange={setApplication} />
      <TextField
        name="size"
        label={t('copies')}
        help={t('byDefault')}
        inputMode="numeric"
        value={size}
        onChange={setSize}
      />
      {application === 'rbd' && (
        <Checkbox
          id="pool-storage"
          label={t('withStorage')}
          isChecked={withStorage}
          onChange={(_, isOn) => setWithStorage(isOn)}
        />
      )}
    </Dialog>
  );
}

export function CreatePoolButton({ storage, variant }: { storage?: string; variant?: 'secondary' }) {
  const [isOpen, setOpen] = useState(false);
  const obstacle = useObstacle()(MODIFY);
  return (
    <>
      <ActionButton variant={variant} obstacle={obstacle} onClick={() => setOpen(true)}>
        {t('create')}
      </ActionButton>
      {isOpen && <CreatePool storage={storage} onClose={() => setOpen(false)} />}
    </>
  );
}

export function EditPool({ pool, storage, onClose }: Props & { pool: Pool }) {
  const [size, setSize] = useState(String(pool.size));
  const [minimum, setMinimum] = useState(String(pool.min_size));
  // With a new size, Ceph would choose the minimum itself.
  const params = { storage, size: size === String(pool.size) ? undefined : size, min_size: minimum };
  const isRaised = Number(minimum) > pool.min_size;
  // The new copies do not exist yet.
  const refusal = Number(minimum) > pool.size ? t('copiesFirst', { n: pool.size }) : undefined;
  const title = t('change', { pool: pool.pool_name });
  return (
    <Dialog
      title={title}
      verb={title}
      onClose={onClose}
      obstacle={!params.size && minimum === String(pool.min_size) ? m('unchanged') : refusal}
      typeToConfirm={isRaised && !refusal ? pool.pool_name : undefined}
      danger={Number(size) < pool.size || Number(minimum) < pool.min_size}
      command={command('set', pool.pool_name, params)}
      run={() => request('PUT', poolRoute(pool.pool_name), params)}
    >
      {pool.type === 'replicated' && (
        <TextField
          name="size"
          label={t('copies')}
          inputMode="numeric"
          value={size}
          onChange={setSize}
          isRequired
        />
      )}
      <TextField
        name="min_size"
        label={t('minimum')}
        help={t('minimumHelp')}
        error={refusal}
        inputMode="numeric"
        value={minimum}
        onChange={setMinimum}
        isRequired
      />
    </Dialog>
  );
}

export function RemovePool({ pool: { pool_name: name, objects }, storage, onClose }: Props & { pool: Pool }) {
  const title = word('removeNamed', { name });
  return (
    <Dialog
      title={title}
      verb={title}
      typeToConfirm={name}
      onClose={onClose}
      command={command('remove', name, { storage })}
      run={() => request('DELETE', poolRoute(name), { storage })}
    >
      <p>{t('removeHelp', { n: objects })}</p>
    </Dialog>
  );
}
