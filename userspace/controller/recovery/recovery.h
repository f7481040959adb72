// Front door of daemon/recovery/: what becomes of a node's records besides being written.
//
//   backup, restore ─► they leave, and come back     joining, take_over ─► whose count when a node joins
//   offline ─► what neuwerkctl does without neuwerkd  here: how files are replaced whole, and begun anew
#pragma once

#include "controller/recovery/begin_anew.h"
#include "controller/recovery/own_node_id.h"
#include "controller/recovery/own_records.h"
#include "controller/recovery/replacement.h"
