import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import { path, request } from '../../api';
import { reasonText } from '../../i18n/reasons';
import { word } from '../../i18n/words';
import { Dialog } from '../../parts/dialog';
import { ErrorNote, Loaded } from '../../parts/feedback';
import { StateText } from '../../parts/state';
import { Checkbox } from '../../pf';
import { t } from './dialog-texts';
import './management.css';

interface Props {
  id: string;
  onClose: () => void;
}

interface Plan {
  changes: string[];
  warnings: string[];
}

const routeOf = (id: string) => path`/storage/${id}/managed`;

const Changes = ({ changes, warnings }: Plan) => (
  <>
    <p>{t('manageChanges')}</p>
    <ul className="planned-changes" tabIndex={0} aria-label={t('manageChanges')}>
      {changes.map((change) => (
        <li key={change}>{reasonText(change)}</li>
      ))}
    </ul>
    {warnings.map((warning) => (
      <StateText key={warning} state="warning">
        {reasonText(warning)}
      </StateText>
    ))}
  </>
);

function Manage({ id, onClose }: Props) {
  const verb = t('manageNamed', { id });
  const plan = useQuery({
    queryKey: ['manage', id],
    queryFn: ({ signal }) => request<Plan>('PUT', routeOf(id), { 'dry-run': true }, signal),
    gcTime: 0,
    retry: false,
  });
  return (
    <Dialog
      title={`${verb}?`}
      verb={verb}
      run={() => request('PUT', routeOf(id))}
      onClose={onClose}
      obstacle={plan.isPending ? word('loading') : plan.error?.message}
      command={['pvesm', 'manage', id]}
    >
      <Loaded query={plan}>{(data) => <Changes {...data} />}</Loaded>
    </Dialog>
  );
}

function Unmanage({ id, onClose }: Props) {
  const verb = t('unmanageNamed', { id });
  const [isForced, setForced] = useState(false);
  return (
    <Dialog
      title={`${verb}?`}
      verb={verb}
      danger
      run={() => request('DELETE', routeOf(id), { force: isForced })}
      onClose={onClose}
      command={['pvesm', 'unmanage', id, ...(isForced ? ['--force'] : [])]}
    >
      <p>{t('unmanageEffect')}</p>
      <Checkbox
        id="force"
        label={t('unmanageForce')}
        isChecked={isForced}
        onChange={(_, isOn) => setForced(isOn)}
      />
    </Dialog>
  );
}

/** Offers the opposite of the storage's state. That is read only once, so that the dialog stays the same. */
export function Management(props: Props) {
  const { data, error } = useQuery({
    queryKey: ['managed', props.id],
    queryFn: ({ signal }) => request<{ managed: number }>('GET', routeOf(props.id), {}, signal),
    gcTime: 0,
    staleTime: Infinity,
  });
  if (!data) return <ErrorNote error={error} />;
  return data.managed ? <Unmanage {...props} /> : <Manage {...props} />;
}
