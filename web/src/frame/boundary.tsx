import { Component, type ReactNode } from 'react';
import { Empty } from '../parts/feedback';
import { Button } from '../pf';
import { t } from './texts';

interface Props {
  path: string;
  children: ReactNode;
}

/** Keeps the frame when a view fails, as it does if an upgrade has replaced its script. */
export class Boundary extends Component<Props, { error?: Error }> {
  override state: { error?: Error } = {};

  static getDerivedStateFromError = (error: Error) => ({ error });

  override componentDidUpdate(previous: Props) {
    if (this.state.error && previous.path !== this.props.path) this.setState({ error: undefined });
  }

  override render() {
    if (!this.state.error) return this.props.children;
    return (
      <Empty
        title={t('viewFailed')}
        action={<Button onClick={() => location.reload()}>{t('reload')}</Button>}
      >
        {this.state.error.message}
      </Empty>
    );
  }
}
