import { useState } from 'react';
import type { Snapshot } from '../../api/types';
import { dateTime } from '../../i18n/format';
import { word } from '../../i18n/words';
import { Dialog } from '../../parts/dialog';
import { TextField } from '../../parts/field';
import { command } from './site';
import { t } from './texts';
import { type DialogProps, useGuestsNode, volumeTask } from './volume-dialogs';

type Props = DialogProps & { snapshot: Snapshot };

export function TakeSnapshot(props: DialogProps) {
  const [snapname, setSnapname] = useState('');
  return (
    <Dialog
      {...volumeTask(props, t('snapshot'), 'POST', 'snapshot', { snapname })}
      command={command(props.site, 'snapshot', 'add', props.volume.volid, snapname)}
    >
      <TextField name="snapname" label={word('name')} value={snapname} onChange={setSnapname} isRequired />
    </Dialog>
  );
}

export function RollBack({ snapshot: { name, ctime }, ...given }: Props) {
  const { props, followSize } = useGuestsNode(given);
  return (
    <Dialog
      {...volumeTask(props, t('rollBackTo', { name }), 'POST', 'rollback', { snapname: name, ...followSize })}
      danger
      command={command(props.site, 'snapshot', 'rollback', props.volume.volid, name)}
    >
      <p>{t('rollBackWarning', { since: ctime ? dateTime(ctime) : name })}</p>
    </Dialog>
  );
}

export const RemoveSnapshot = ({ snapshot: { name }, ...props }: Props) => (
  <Dialog
    {...volumeTask(props, t('removeSnapshot', { name }), 'DELETE', 'snapshot', { snapname: name })}
    danger
    command={command(props.site, 'snapshot', 'remove', props.volume.volid, name)}
  >
    <p>{t('removeSnapshotWarning')}</p>
  </Dialog>
);
