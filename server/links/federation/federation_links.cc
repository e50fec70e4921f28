#include "server/links/federation/federation_links.h"
