using Akka.Actor.Setup;
using Microsoft.Extensions.DependencyInjection;
using Raft.Actors;

namespace Raft.Hosting;

/// <summary>Finds all servers of a host that has started, in whichever way they were added.</summary>
internal static class HostedServers
{
    public static IEnumerable<StartedServer> Of(IServiceProvider provider) => Systems(provider)
        .Where(static system => system.HasExtension<RaftExtension>())
        .SelectMany(static system => RaftExtension.Get(system).Servers);

    private static IEnumerable<ActorSystem> Systems(IServiceProvider provider)
    {
        foreach (var own in provider.GetServices<OwnSystemServer>())
        {
            yield return own.Running.System;
        }

        if (provider.GetService<ActorSystem>() is { } application)
        {
            yield return application;
            if (application.Settings.Setup.Get<SecondSystem>() is { HasValue: true } second)
            {
                yield return second.Value.Of(application);
            }
        }
    }
}

/// <summary>Leads from the application's actor system to another one that it runs, with a server in it.</summary>
internal sealed class SecondSystem(Func<ActorSystem, ActorSystem> find) : Setup
{
    public ActorSystem Of(ActorSystem application) => find(application);
}
