using Raft.Actors.Common;

namespace Raft.Hosting;

/// <summary>
/// Recognizes a container that is being disposed while the servers still run. A host whose start fails, or is cancelled by
/// SIGTERM, disposes of it without stopping its services.
/// </summary>
internal static class ServiceContainer
{
    // The container refuses all requests from the moment that it begins to dispose of its services, and offers no other sign.
    public static bool IsDisposed(IServiceProvider services)
    {
        try
        {
            _ = services.GetService(typeof(IServiceProvider));
            return false;
        }
        catch (ObjectDisposedException)
        {
            return true;
        }
    }

    /// <summary>Creates a state machine from a container's services.</summary>
    /// <exception cref="HostDisposedException">The container is disposed.</exception>
    public static IStateMachine Create(IServiceProvider services, Func<IServiceProvider, IStateMachine> create)
    {
        try
        {
            return create(services);
        }
        catch (ObjectDisposedException) when (IsDisposed(services))
        {
            throw new HostDisposedException();
        }
    }
}
