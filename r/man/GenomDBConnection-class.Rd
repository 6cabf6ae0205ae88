\name{GenomDBConnection-class}
\alias{GenomDBConnection-class}
\alias{GenomDBResult-class}
\alias{GenomDBDriver-class}
\alias{dbAppendTable,GenomDBConnection-method}
\alias{dbBegin,GenomDBConnection-method}
\alias{dbBind,GenomDBResult-method}
\alias{dbClearResult,GenomDBResult-method}
\alias{dbColumnInfo,GenomDBResult-method}
\alias{dbCommit,GenomDBConnection-method}
\alias{dbDataType,GenomDBConnection-method}
\alias{dbDataType,GenomDBDriver-method}
\alias{dbDisconnect,GenomDBConnection-method}
\alias{dbExistsTable,GenomDBConnection,character-method}
\alias{dbFetch,GenomDBResult-method}
\alias{dbGetInfo,GenomDBConnection-method}
\alias{dbGetInfo,GenomDBDriver-method}
\alias{dbGetRowCount,GenomDBResult-method}
\alias{dbGetRowsAffected,GenomDBResult-method}
\alias{dbGetStatement,GenomDBResult-method}
\alias{dbHasCompleted,GenomDBResult-method}
\alias{dbIsValid,GenomDBConnection-method}
\alias{dbIsValid,GenomDBDriver-method}
\alias{dbIsValid,GenomDBResult-method}
\alias{dbListObjects,GenomDBConnection-method}
\alias{dbListTables,GenomDBConnection-method}
\alias{dbQuoteLiteral,GenomDBConnection-method}
\alias{dbRemoveTable,GenomDBConnection,character-method}
\alias{dbRollback,GenomDBConnection-method}
\alias{dbSendQuery,GenomDBConnection,character-method}
\alias{dbWriteTable,GenomDBConnection,character-method}
\alias{show,GenomDBConnection-method}
\title{The classes and methods for DBI}
\description{
The driver, its connections and their results follow the specification of DBI. A connection may have several open
results. \code{\link{genomdb}} describes how to connect.
}
\keyword{internal}
