// Left: what is wanted. Right: what each node says to it, while one types.
import { useEffect, useState } from 'react';
import { useParams } from 'wouter';
import { navigate } from 'wouter/use-browser-location';
import { path, request, useChange, useCluster, useObstacle } from '../../api';
import type { AddCheck, StorageType } from '../../api/types';
import { list } from '../../i18n/format';
import { reasonText } from '../../i18n/reasons';
import { word } from '../../i18n/words';
import { ActionButton } from '../../parts/actions';
import { Empty, Loaded } from '../../parts/feedback';
import { ApiForm } from '../../parts/form';
import { Head } from '../../parts/head';
import { SameAs } from '../../parts/same-as';
import { PageSection } from '../../pf';
import { StepList } from '../lun-wizard/step-list';
import { MANAGE_STORAGES } from '../storages/actions';
import { typeLabel } from '../storages/model';
import { splitList } from '../storages/names';
import { useStorageTypes } from '../storages/schema';
import { t as storagesText } from '../storages/texts';
import { useStorages } from '../storages/use-storages';
import { Checks, isRefusal } from './checks';
import { StorageFields } from './fields';
import { propertyLabel } from './property-field';
import { ScanObjections } from './scan-field';
import { t } from './texts';
import { type Trial, useTrial } from './trial';
import { commandOptions, filled, isTarget, propertyOf, suggestId, type Values } from './values';

function whyNotYet(missing: string[], { data, error, isRunning }: Trial<AddCheck>): string | undefined {
  if (missing.length > 0) return t('fillIn', { fields: list(missing.map(propertyLabel)) });
  if (isRunning) return t('checking');
  if (data?.ok) return undefined;
  const wrong = Object.keys(data?.errors ?? error?.fields ?? {});
  if (wrong.length > 0) return t('correct', { fields: list(wrong.map(propertyLabel)) });
  const refused = data?.nodes.filter(isRefusal).map(({ node }) => node) ?? [];
  return refused.length > 0 ? t('refused', { nodes: list(refused) }) : t('notChecked');
}

/** A field is wrong if the daemon says so, or if all nodes blame it. */
function objectionsOf(check?: AddCheck): Values {
  const asked = check?.nodes.filter(({ offline }) => !offline) ?? [];
  const [{ field, reason = '', reason_msg } = {}] = asked;
  const isUnanimous = field && asked.every((row) => row.field === field);
  const errors = Object.entries(check?.errors ?? {}).map(
    ([name, text]) => [name, reasonText(text, check?.errors_msg?.[name])] as const,
  );
  return { ...(isUnanimous && { [field]: reasonText(reason, reason_msg) }), ...Object.fromEntries(errors) };
}

function useAddForm(type: StorageType) {
  const denied = useObstacle()(MANAGE_STORAGES);
  const taken = useStorages().storages?.map(({ id }) => id) ?? [];
  const [typed, setTyped] = useState<Values>({
    content: isTarget(type) ? 'none' : type['default-contents'].join(','),
    ...(type.type === 'zfs' && { iscsiprovider: 'LIO', lio_tpg: 'tpg1', blocksize: '16k' }),
  });
  const values: Values = { storage: suggestId(filled(typed), taken), ...typed };
  const params: Values = { ...filled(values), type: type.type };
  const missing = type.form
    .map(({ property }) => property)
    .filter((name) => !params[name] && (name === 'storage' || propertyOf(type, name)?.required));
  const add = useChange(() => request<{ storage: string }>('POST', '/storage', params));
  const check = useTrial<AddCheck>(
    '/storage',
    { ...params, 'dry-run': true },
    !denied && !add.isPending && missing.length === 0,
  );
  const obstacle = denied ?? whyNotYet(missing, check);
  const set = (name: string, value: string) => setTyped((before) => ({ ...before, [name]: value }));

  // A shared volume group needs its LUN on every node.
  const isEverywhere = useCluster().nodes.every(
    ({ name }) => !values.nodes || splitList(values.nodes).includes(name),
  );
  const goesOn = isTarget(type) && values.content === 'none' && isEverywhere;

  function submit() {
    if (obstacle || add.isPending) return;
    // The suggestion would move on to the next free ID as soon as the storage appears.
    set('storage', params.storage ?? '');
    // Given here, the callback is dropped if the user leaves the form.
    add.mutate(undefined, {
      onSuccess: ({ storage }) =>
        navigate(goesOn ? path`/storage/add/lun?via=${storage}` : path`/storage?added=${storage}`),
    });
  }

  return { values, set, check, obstacle, add, submit, goesOn };
}

function AddForm({ type }: { type: StorageType }) {
  const { values, set, check, obstacle, add, submit, goesOn } = useAddForm(type);
  const [ofScan, setOfScan] = useState<Values>({});
  const members = useCluster().nodes.map(({ name }) => name);
  const nodes = values.nodes ? splitList(values.nodes) : members;
  const { storage = 'ID', ...properties } = filled(values);
  useEffect(() => document.querySelector<HTMLElement>('#add input')?.focus(), []);
  // storaged makes a storage with locks shared.
  const shown = check.data?.locking ? { ...values, shared: '1' } : values;
  return (
    <>
      <PageSection className={`two ${goesOn ? 'has-steps' : ''}`} isFilled>
        {goesOn && <StepList index={-1} hasTarget />}
        <ApiForm
          id="add"
          error={add.error}
          objections={{ ...ofScan, ...(check.error?.fields ?? objectionsOf(check.data)) }}
          onSubmit={submit}
        >
          <ScanObjections value={setOfScan}>
            <StorageFields type={type} values={shown} onChange={set} />
          </ScanObjections>
        </ApiForm>
        <Checks
          nodes={nodes}
          check={check}
          onLeaveOut={(node) => set('nodes', nodes.filter((other) => other !== node).join(','))}
          onShare={type.sharing === 'flag' && !shown.shared ? () => set('shared', '1') : undefined}
        />
      </PageSection>
      <PageSection className="foot" stickyOnBreakpoint={{ default: 'bottom' }}>
        <div className="ways">
          <ActionButton
            type="submit"
            form="add"
            isAriaDisabled={!!obstacle}
            aria-describedby="add-state"
            isLoading={add.isPending || undefined}
          >
            {t(goesOn ? 'logIn' : 'add')}
          </ActionButton>
          <ActionButton variant="link" to="/storage">
            {word('cancel')}
          </ActionButton>
          <span id="add-state" className="dim" role="status">
            {obstacle ?? t('ready')}
          </span>
        </div>
        <SameAs words={['pvesm', 'add', type.type, storage, ...commandOptions(type, properties)]} />
      </PageSection>
    </>
  );
}

export function AddStorage() {
  const params = useParams<{ type: string }>();
  const types = useStorageTypes();
  const type = types.data?.find(({ type, plugin }) => plugin && type === params.type);
  return (
    <>
      <Head
        title={t('title', { type: typeLabel(params.type) })}
        parent={{ label: word('storage'), to: '/storage' }}
      />
      {type ? (
        <AddForm key={type.type} type={type} />
      ) : (
        <PageSection>
          <Loaded query={types}>{() => <Empty title={storagesText('noPlugin')} />}</Loaded>
        </PageSection>
      )}
    </>
  );
}
