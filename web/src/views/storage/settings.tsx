import { useEffect, useState } from 'react';
import { path, request, useApi, useChange, useObstacle } from '../../api';
import { apiQuery, queryClient } from '../../api/queries';
import type { Revision, StorageType } from '../../api/types';
import { ActionButton } from '../../parts/actions';
import { Empty, Loaded } from '../../parts/feedback';
import { ApiForm } from '../../parts/form';
import { SameAs } from '../../parts/same-as';
import { StorageFields } from '../add/fields';
import { commandOptions, updateParams, type Values, valuesOf } from '../add/values';
import { MANAGE_STORAGES } from '../storages/actions';
import { splitList } from '../storages/names';
import { WithdrawStorage } from '../storages/remove';
import { useStorageTypes } from '../storages/schema';
import { t as storagesText } from '../storages/texts';
import { Conflict } from './conflict';
import type { Site } from './site';
import { t } from './texts';

/** Edits wait here while the user looks at other pages. */
const drafts = new Map<string, { base: Revision; edits: Values }>();
addEventListener('beforeunload', (event) => drafts.size > 0 && event.preventDefault());

/** The form follows the server until the first edit. From then on it is based on that revision. */
function useDraft(id: string, current: Revision) {
  const [draft, setDraft] = useState(drafts.get(id));
  const { base, edits } = draft ?? { base: current, edits: {} };
  const discard = () => setDraft(undefined);
  const params = updateParams(valuesOf(base.config), edits);
  useEffect(() => {
    if (draft && Object.keys(params).length > 0) drafts.set(id, draft);
    else drafts.delete(id);
  });
  const save = useChange(async ({ revision }: Revision) => {
    await request('PUT', path`/storage/${id}`, { ...params, revision });
    await queryClient.refetchQueries({ queryKey: apiQuery(path`/storage/${id}/revision`).queryKey });
    drafts.delete(id);
  }, discard);
  return {
    base,
    params,
    save,
    discard,
    values: { ...valuesOf(base.config), ...edits },
    edit: (name: string, value: string) => setDraft({ base, edits: { ...edits, [name]: value } }),
  };
}

function SettingsForm({ id, type, current }: { id: string; type: StorageType; current: Revision }) {
  const { base, values, params, edit, save, discard } = useDraft(id, current);
  const hasChanges = Object.keys(params).length > 0;
  const hasConflict = base.revision !== current.revision && !save.isPending;
  const obstacle =
    useObstacle()(MANAGE_STORAGES) ??
    (hasConflict ? t('resolveFirst') : hasChanges ? undefined : t(save.isSuccess ? 'saved' : 'unchanged'));
  const [confirming, setConfirming] = useState<Revision>();
  const disables = params.disable === '1';
  const submit = (revision: Revision) =>
    disables || params.nodes ? setConfirming(revision) : save.mutate(revision);
  // A conflict has a box of its own.
  const error =
    save.error?.status === 409 && save.variables?.revision !== current.revision ? null : save.error;
  return (
    <div className="two">
      <div className="stack">
        <ApiForm id="settings" error={error} onSubmit={() => obstacle ?? submit(base)}>
          <StorageFields type={type} values={values} onChange={edit} isEdit />
        </ApiForm>
        <div className="ways">
          <ActionButton
            type="submit"
            form="settings"
            isAriaDisabled={!!obstacle}
            aria-describedby="settings-state"
            isLoading={save.isPending || undefined}
          >
            {t('save')}
          </ActionButton>
          {hasChanges && (
            <ActionButton variant="link" onClick={discard}>
              {t('discard')}
            </ActionButton>
          )}
          <span id="settings-state" className="dim" role="status">
            {obstacle}
          </span>
        </div>
        {hasChanges && <SameAs words={['pvesm', 'set', id, ...commandOptions(type, params)]} />}
      </div>
      {confirming && (
        <WithdrawStorage
          id={id}
          nodes={disables ? undefined : splitList(params.nodes)}
          run={() => Promise.resolve(save.mutate(confirming))}
          onClose={() => setConfirming(undefined)}
        />
      )}
      {hasConflict && (
        <Conflict
          id={id}
          base={base}
          theirs={current}
          mine={values}
          onUseMine={() => (hasChanges ? submit(current) : discard())}
          onUseTheirs={discard}
        />
      )}
    </div>
  );
}

export function Settings({ site: { storage, type } }: { site: Site }) {
  const types = useStorageTypes();
  const revision = useApi<Revision>(
    path`/storage/${storage.id}/revision`,
    {},
    {
      // The daemon records the author after the change, so its event can come first.
      refetchInterval: ({ state }) => (state.data && !state.data.user ? 5000 : false),
    },
  );
  if (!type) return <Loaded query={types}>{() => <Empty title={storagesText('noPlugin')} />}</Loaded>;
  return (
    <Loaded query={revision}>
      {(current) => <SettingsForm id={storage.id} type={type} current={current} />}
    </Loaded>
  );
}
