# The classes of DBI. The state of a connection or a result is an environment, which its copies share.

setClass("GenomDBDriver", contains = "DBIDriver")
setClass("GenomDBConnection", contains = "DBIConnection", slots = c(state = "environment"))
setClass("GenomDBResult", contains = "DBIResult", slots = c(connection = "GenomDBConnection", state = "environment"))

genomdb <- function() {
  new("GenomDBDriver")
}

setMethod("dbIsValid", "GenomDBDriver", function(dbObj, ...) TRUE)
setMethod("dbIsValid", "GenomDBConnection", function(dbObj, ...) dbObj@state$is_open)
setMethod("dbIsValid", "GenomDBResult", function(dbObj, ...) dbObj@state$is_open && dbIsValid(dbObj@connection))

setMethod("dbGetInfo", "GenomDBDriver", function(dbObj, ...) {
  version <- utils::packageVersion("genomdb")
  list(driver.version = version, client.version = version)
})

setMethod("dbGetInfo", "GenomDBConnection", function(dbObj, ...) {
  location <- dbObj@state$location
  list(
    db.version = NA_character_, dbname = location, username = NA_character_,
    host = if (is_url(location)) location else NA_character_, port = NA_character_
  )
})

setMethod("show", "GenomDBConnection", function(object) {
  cat("<GenomDBConnection>", object@state$location, if (!dbIsValid(object)) "(closed)", "\n")
})
