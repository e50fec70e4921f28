// Boost.JSON, compiled here once: Debian's headers bring it, its library is a package of its own.
#include <boost/json/src.hpp>
