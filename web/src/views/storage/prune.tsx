import { useState } from 'react';
import { ApiError, request, useApi } from '../../api';
import type { Answer, Definition } from '../../api/types';
import { dateTime } from '../../i18n/format';
import { ActionButton } from '../../parts/actions';
import { useDebounced } from '../../parts/debounce';
import { Dialog } from '../../parts/dialog';
import { Loaded } from '../../parts/feedback';
import { SelectField } from '../../parts/field';
import { StateText } from '../../parts/state';
import { RetentionField } from '../add/number-list';
import { labels } from '../add/texts';
import { guestLabel } from '../storages/names';
import { command, type Site, useVolumes } from './site';
import { t } from './texts';

type Marks = Answer<'/nodes/{node}/storage/{storage}/prunebackups'>;

const doomedOf = (marks: Marks = []) =>
  marks.filter(({ mark }) => mark === 'remove').map(({ volid }) => volid);

const Preview = ({ marks, guests }: { marks: Marks; guests: Map<string, string> }) => (
  <ul className="preview marked" tabIndex={0} aria-label={t('preview')}>
    {[...marks]
      .sort((a, b) => (a.vmid ?? 0) - (b.vmid ?? 0) || (b.ctime ?? 0) - (a.ctime ?? 0))
      .map(({ volid, vmid, ctime, mark }) => (
        <li key={volid} title={volid}>
          <span>{guests.get(String(vmid)) ?? volid}</span>
          <span>{!!ctime && dateTime(ctime)}</span>
          <StateText state={mark === 'remove' ? 'warning' : 'ok'}>
            {t(mark === 'remove' ? 'goes' : mark === 'protected' ? 'protected' : 'kept')}
          </StateText>
        </li>
      ))}
  </ul>
);

function Prune({ site, onClose }: { site: Site; onClose: () => void }) {
  const route = `${site.route}/prunebackups`;
  const usual = useApi<Definition[]>('/storage').data?.find(({ storage }) => storage === site.storage.id)?.[
    'prune-backups'
  ];
  const [rule, setRule] = useState(typeof usual === 'string' ? usual : '');
  const [vmid, setVmid] = useState('');
  const backups = useVolumes(site).data?.filter((volume) => volume.content === 'backup' && volume.vmid);
  const guests = new Map(backups?.map((volume) => [String(volume.vmid), guestLabel(volume.guest ?? volume)]));
  const params = { 'prune-backups': rule || 'keep-all=1', vmid: vmid || undefined };
  const preview = useApi<Marks>(route, params, {
    enabled: useDebounced(rule, 300) === rule,
    gcTime: 0,
    staleTime: Infinity,
  });
  const doomed = doomedOf(preview.data);

  async function run() {
    // A backup that was made meanwhile would push out one that the user saw as kept.
    if (doomedOf(await request<Marks>('GET', route, params)).some((volid) => !doomed.includes(volid)))
      throw new ApiError(409, t('previewChanged'));
    return request('DELETE', route, params);
  }

  return (
    <Dialog
      title={t('pruneTitle')}
      verb={t('removeBackups', { n: doomed.length })}
      danger
      run={run}
      onClose={onClose}
      obstacle={doomed.length > 0 ? undefined : t('nothingToPrune')}
      command={command(
        site,
        'prune-backups',
        site.storage.id,
        ...params['prune-backups'].split(',').flatMap((pair) => `--${pair}`.split('=')),
        ...(vmid ? ['--vmid', vmid] : []),
      )}
    >
      <SelectField
        name="vmid"
        label={t('guest')}
        value={vmid}
        onChange={setVmid}
        options={[
          { value: '', label: t('allGuests') },
          ...[...guests].map(([value, label]) => ({ value, label })),
        ]}
      />
      <RetentionField name="prune-backups" label={labels('prune-backups')} value={rule} onChange={setRule} />
      <Loaded query={preview}>{(marks) => <Preview marks={marks} guests={guests} />}</Loaded>
    </Dialog>
  );
}

export function PruneButton({ site }: { site: Site }) {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <ActionButton
        variant="secondary"
        obstacle={site.obstacle('Datastore.Allocate')}
        onClick={() => setOpen(true)}
      >
        {t('prune')}…
      </ActionButton>
      {isOpen && <Prune site={site} onClose={() => setOpen(false)} />}
    </>
  );
}
