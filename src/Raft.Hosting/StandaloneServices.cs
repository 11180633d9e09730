using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Raft.Hosting;

/// <summary>The services that a state machine's constructor can get without a host: only loggers.</summary>
internal sealed class StandaloneServices(ILoggerFactory? loggers) : IServiceProvider
{
    private readonly ILoggerFactory _loggers = loggers ?? NullLoggerFactory.Instance;

    public object? GetService(Type serviceType)
    {
        if (serviceType.IsGenericType && serviceType.GetGenericTypeDefinition() == typeof(ILogger<>))
        {
            return Activator.CreateInstance(typeof(Logger<>).MakeGenericType(serviceType.GenericTypeArguments), _loggers);
        }

        return serviceType == typeof(ILoggerFactory) ? _loggers : null;
    }
}
