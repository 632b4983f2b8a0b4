import { useState } from 'react';
import { path, request, useApi, useCluster } from '../../api';
import { list } from '../../i18n/format';
import { reasonText } from '../../i18n/reasons';
import { Dialog } from '../../parts/dialog';
import { Loaded } from '../../parts/feedback';
import { SelectField, TextField } from '../../parts/field';
import { inKibibytes } from '../../parts/manage/model';
import type { Follow } from '../../parts/outcome';
import { StateText } from '../../parts/state';
import { Checkbox } from '../../pf';
import { filled } from '../add/values';
import { t as storageText } from '../storage/texts';
import type { DialogProps } from '../storage/volume-dialogs';
import { shortName } from '../storages/names';
import { type Target, Targets } from './targets';
import { t } from './texts';

/** Targets that lose snapshots are offered too: the dialog asks for consent. */
const useDryRun = (route: string, format: string) =>
  useApi<Target[]>(route, { 'drop-snapshots': true, format: format || undefined }, { gcTime: 0 });

/** A shared volume moves on the node that uses it. The daemon corrects our guess of that node. */
function usePlan({ site: { storage, status }, volume }: DialogProps, format: string) {
  const routeOn = (node: string) => path`/nodes/${node}/storage/${storage.id}/content/${volume.volid}/move`;
  const guess = (storage.isShared && (volume.holders?.[0]?.node ?? volume.guest?.node)) || status.node;
  const elsewhere = useDryRun(routeOn(guess), format).data?.find(({ code }) => code === 'elsewhere');
  const node = (storage.isShared && elsewhere?.node) || guess;
  return { node, route: routeOn(node), plan: useDryRun(routeOn(node), format) };
}

function useChoices(format: string, rows?: Target[]) {
  const [storage, setStorage] = useState<string>();
  const [dropsFor, setDropsFor] = useState<string>();
  const [deletes, setDeletes] = useState(false);
  const [bwlimit, setBwlimit] = useState('');
  const target = rows?.find((row) => row.possible && row.storage === storage);
  const losesSnapshots = target?.snapshots.fate === 'lost';
  const drops = losesSnapshots && dropsFor === storage;
  const fields = (
    <>
      {losesSnapshots && (
        <Checkbox
          id="move-drop"
          label={t('drop', { names: list(target.snapshots.names) })}
          description={reasonText(target.snapshots.reason)}
          isChecked={drops}
          onChange={(_, isOn) => setDropsFor(isOn ? storage : undefined)}
        />
      )}
      <Checkbox
        id="move-delete"
        label={t('delete')}
        isChecked={deletes}
        onChange={(_, isOn) => setDeletes(isOn)}
      />
      <TextField
        name="bwlimit"
        label={t('limit')}
        inputMode="numeric"
        placeholder={t('defaultLimit')}
        value={bwlimit}
        onChange={setBwlimit}
      />
    </>
  );
  return {
    target,
    setStorage,
    fields,
    options: filled({
      'drop-snapshots': drops ? '1' : '',
      delete: deletes ? '1' : '',
      bwlimit: inKibibytes(bwlimit),
      format,
    }),
    destroys: drops && deletes,
    obstacle: !target ? t('choose') : losesSnapshots && !drops ? t('mustDrop') : undefined,
  };
}

const Outcome = ({
  node,
  target: { method, format, snapshots, linked },
}: {
  node: string;
  target: Target;
}) => (
  <p>
    {t(method, { node, format })} {snapshots.fate === 'moved' && t('snapshotsMove')}{' '}
    {linked === 'flattened' && t('flattened')}
  </p>
);

const Reach = ({ target: { loses_nodes, loses_failover } }: { target: Target }) =>
  !!(loses_nodes || loses_failover) && (
    <p role="alert">
      <StateText state="warning">{t(loses_failover ?? 'losesNodes')}</StateText>
    </p>
  );

export function Move(props: DialogProps) {
  const { site, volume, onClose } = props;
  const [format, setFormat] = useState('');
  const { node, route, plan } = usePlan(props, format);
  const { target, setStorage, fields, options, destroys, obstacle } = useChoices(format, plan.data);
  const [isMoving, setMoving] = useState(false);
  const storage = target?.storage;
  const mayConvert = volume.content === 'images' && !!site.type?.formats.includes('qcow2');
  const flags = Object.entries(useCluster().nodes.length > 1 ? { ...options, node } : options);

  async function run(follow: Follow) {
    const started = await request<string>('POST', route, { 'target-storage': storage, ...options });
    setMoving(true);
    return follow(started).finally(() => setMoving(false));
  }

  return (
    <Dialog
      title={`${t('move')}: ${shortName(volume)}`}
      verb={t(storage ? 'moveTo' : 'move', { storage })}
      run={run}
      onClose={onClose}
      obstacle={site.obstacle('Datastore.Allocate') ?? obstacle}
      typeToConfirm={destroys && !isMoving ? shortName(volume) : undefined}
      command={[
        'pvesm',
        'move',
        volume.volid,
        storage ?? 'STORAGE',
        ...flags.flatMap(([name, value]) => [`--${name}`, value]),
      ]}
    >
      {isMoving ? (
        <p role="status">{t('continues')}</p>
      ) : (
        <>
          <Loaded query={plan}>
            {(rows) => (
              <Targets
                node={node}
                rows={rows}
                chosen={storage}
                mayConvert={mayConvert}
                onChoose={setStorage}
              />
            )}
          </Loaded>
          {target && <Outcome node={node} target={target} />}
          {target && <Reach target={target} />}
          {fields}
          {volume.content === 'images' && (
            <SelectField
              name="format"
              label={storageText('format')}
              value={format}
              onChange={setFormat}
              options={['', 'raw', 'qcow2'].map((value) => ({ value, label: value || t('bestFormat') }))}
            />
          )}
        </>
      )}
    </Dialog>
  );
}
