# Build from the repository root: docker build -f Raft.Host/Dockerfile -t raftakka-host .
FROM mcr.microsoft.com/dotnet/sdk:10.0 AS build
WORKDIR /source

# Copy only the files that affect the restore first, so that code changes do not invalidate the restore layer.
COPY Directory.Build.props Directory.Build.targets Directory.Packages.props BannedSymbols.txt .editorconfig ./
COPY Raft.Actors/Raft.Actors.csproj Raft.Actors/
COPY src/Raft.AspNetCore/Raft.AspNetCore.csproj src/Raft.AspNetCore/
COPY src/Raft.Hosting/Raft.Hosting.csproj src/Raft.Hosting/
COPY src/Raft.Backups/Raft.Backups.csproj src/Raft.Backups/
COPY src/Raft.Collections/Raft.Collections.csproj src/Raft.Collections/
COPY src/Raft.Locks/Raft.Locks.csproj src/Raft.Locks/
COPY src/Raft.Tables/Raft.Tables.csproj src/Raft.Tables/
COPY src/Raft.AkkaCluster/Raft.AkkaCluster.csproj src/Raft.AkkaCluster/
COPY src/Raft.Commands/Raft.Commands.csproj src/Raft.Commands/
COPY src/Raft.Hyperion/Raft.Hyperion.csproj src/Raft.Hyperion/
COPY src/Raft.Persistence/Raft.Persistence.csproj src/Raft.Persistence/
COPY src/Raft.Azure/Raft.Azure.csproj src/Raft.Azure/
COPY src/Raft.S3/Raft.S3.csproj src/Raft.S3/
COPY src/Raft.Sql/Raft.Sql.csproj src/Raft.Sql/
COPY Raft.Host/Raft.Host.csproj Raft.Host/
# ReadyToRun compilation halves startup time, and makes the first election as fast as later ones.
RUN dotnet restore Raft.Host/Raft.Host.csproj --use-current-runtime -p:PublishReadyToRun=true

COPY hocon/ hocon/
COPY Raft.Actors/ Raft.Actors/
COPY src/Raft.AspNetCore/ src/Raft.AspNetCore/
COPY src/Raft.Hosting/ src/Raft.Hosting/
COPY src/Raft.Backups/ src/Raft.Backups/
COPY src/Raft.Collections/ src/Raft.Collections/
COPY src/Raft.Locks/ src/Raft.Locks/
COPY src/Raft.Tables/ src/Raft.Tables/
COPY src/Raft.AkkaCluster/ src/Raft.AkkaCluster/
COPY src/Raft.Commands/ src/Raft.Commands/
COPY src/Raft.Hyperion/ src/Raft.Hyperion/
COPY src/Raft.Persistence/ src/Raft.Persistence/
COPY src/Raft.Azure/ src/Raft.Azure/
COPY src/Raft.S3/ src/Raft.S3/
COPY src/Raft.Sql/ src/Raft.Sql/
COPY Raft.Host/ Raft.Host/
RUN dotnet publish Raft.Host/Raft.Host.csproj -c Release --no-restore --use-current-runtime --no-self-contained \
    -p:PublishReadyToRun=true -o /out

FROM mcr.microsoft.com/dotnet/aspnet:10.0
WORKDIR /app
COPY --from=build /out ./
COPY hocon/ /app/hocon/

# Volumes mounted here inherit this owner, so the process does not need to run as root. The image declares none, because init
# would take an anonymous volume for one that outlasts the container.
RUN mkdir -p /data /backups /certificates /authority && chown "$APP_UID" /data /backups /certificates /authority
USER $APP_UID
# The host listens on all of the container's interfaces, so it refuses to start unless you set either Raft__Tls__Certificate and
# Host__Insecure=http, or Host__Insecure=on.
ENV Raft__Storage__Directory=/data Host__HttpUrl=http://*:8080 Raft__Listen=0.0.0.0:4053
EXPOSE 8080 4053
HEALTHCHECK --interval=5s --timeout=5s --start-period=15s --retries=3 CMD ["dotnet", "Raft.Host.dll", "healthcheck"]
ENTRYPOINT ["dotnet", "Raft.Host.dll"]
CMD ["node"]
