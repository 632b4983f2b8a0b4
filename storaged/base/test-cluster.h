/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The file that marks a node of a test cluster. It is in the run directory of clusterfs, so it does not outlive a
 * reboot. Only with it does clusterfs let locks expire early, and `doctor` reports it.
 */
#define TEST_CLUSTER_MARK "test-cluster"
#define TEST_CLUSTER_PATH "/run/clusterfs/" TEST_CLUSTER_MARK /* below the root */
