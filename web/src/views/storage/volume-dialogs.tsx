import { useState } from 'react';
import { type Params, path, request } from '../../api';
import type { Method } from '../../api/client';
import type { Snapshot, Volume } from '../../api/types';
import { list, size } from '../../i18n/format';
import { word } from '../../i18n/words';
import { Dialog } from '../../parts/dialog';
import { type FieldProps, TextField } from '../../parts/field';
import { StateText } from '../../parts/state';
import { shortName } from '../storages/names';
import { command, routeForChange, type Site } from './site';
import { sizeParam } from './size-param';
import { t } from './texts';
import { tellUse, useUses, whyOwnerStays } from './uses';

export interface DialogProps {
  site: Site;
  volume: Volume;
  onClose: () => void;
}

/** What the dialogs that run a task on a volume have in common. */
export const volumeTask = (
  { site, volume, onClose }: DialogProps,
  verb: string,
  method: Method,
  action: string,
  params?: Params,
) => ({
  title: `${verb}: ${shortName(volume)}`,
  verb,
  onClose,
  obstacle: site.obstacle('Datastore.Allocate'),
  run: () => {
    const route = action === 'clone' ? site.route : routeForChange(site, volume);
    return request(method, `${route}/${action}`, { volume: volume.volid, ...params });
  },
});

export const GuestField = (props: Omit<FieldProps, 'name' | 'label'> & { placeholder?: string }) => (
  <TextField name="vmid" label={t('guestId')} inputMode="numeric" isRequired {...props} />
);

export const SizeField = (props: Omit<FieldProps, 'name'>) => (
  <TextField
    name="size"
    inputMode="decimal"
    isRequired
    error={props.value && !sizeParam(props.value) ? t('invalidSize') : undefined}
    {...props}
  />
);

export function Resize(given: DialogProps) {
  const { props, followSize } = useGuestsNode(given);
  const [typed, setTyped] = useState('');
  const amount = sizeParam(typed);
  const growth = `+${amount ?? 'SIZE'}`;
  const task = volumeTask(props, t('resize'), 'PUT', 'resize', { size: growth, ...followSize });
  return (
    <Dialog
      {...task}
      obstacle={amount ? task.obstacle : t('invalidSize')}
      command={command(props.site, 'resize', props.volume.volid, growth)}
    >
      <SizeField
        label={t('growBy')}
        value={typed}
        onChange={setTyped}
        help={t('currentSize', { size: size(props.volume.size ?? 0) })}
      />
    </Dialog>
  );
}

export function Clone({ snapshot, ...props }: DialogProps & { snapshot?: Snapshot }) {
  const [vmid, setVmid] = useState('');
  return (
    <Dialog
      {...volumeTask(props, t('clone'), 'POST', 'clone', { vmid, snapname: snapshot?.name })}
      command={command(
        props.site,
        'clone',
        props.volume.volid,
        vmid,
        ...(snapshot ? ['--snapname', snapshot.name] : []),
      )}
    >
      <GuestField value={vmid} onChange={setVmid} />
    </Dialog>
  );
}

/** Only a guest's own node changes its configuration with the volume. */
export function useGuestsNode({ site, ...props }: DialogProps) {
  const uses = useUses(site).of(props.volume) ?? [];
  const node = (site.storage.isShared && uses[0]?.node) || site.status.node;
  return {
    props: { ...props, site: { ...site, route: path`/nodes/${node}/storage/${site.storage.id}` } },
    followSize: uses.length > 0 ? { 'update-guest': true } : {},
    note: uses.length > 0 && (
      <StateText state="warning" why={t('configFollows')}>
        {list(uses.map(tellUse))}
      </StateText>
    ),
  };
}

export function MakeTemplate(props: DialogProps) {
  return (
    <Dialog
      {...volumeTask(props, t('template'), 'POST', 'template', { 'if-unused': true })}
      danger
      command={command(props.site, 'template', props.volume.volid)}
    >
      <p>{t('templateWarning')}</p>
    </Dialog>
  );
}

export function Rename(given: DialogProps) {
  const { props, note } = useGuestsNode(given);
  const [vmid, setVmid] = useState(String(props.volume.vmid ?? ''));
  const [name, setName] = useState('');
  const uses = useUses(given.site);
  const refusal = vmid ? whyOwnerStays(props.volume, uses, Number(vmid)) : undefined;
  const keepsGuest = Number(vmid) === props.volume.vmid;
  const task = volumeTask(props, t('rename'), 'POST', 'rename', { vmid, name: name || undefined });
  return (
    <Dialog
      {...task}
      obstacle={
        keepsGuest && ['', shortName(props.volume)].includes(name)
          ? t('unchanged')
          : (task.obstacle ?? refusal)
      }
      command={command(
        props.site,
        'rename',
        props.volume.volid,
        '--vmid',
        vmid,
        ...(name ? ['--name', name] : []),
      )}
    >
      {note}
      <GuestField error={refusal} value={vmid} onChange={setVmid} />
      <TextField
        name="name"
        label={word('name')}
        value={name}
        onChange={setName}
        placeholder={keepsGuest ? shortName(props.volume) : t('nextFreeName')}
      />
    </Dialog>
  );
}
