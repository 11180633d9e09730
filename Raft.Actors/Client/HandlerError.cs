using System.Text.Json;
using Raft.Actors.Protocol.Payloads;

namespace Raft;

/// <summary>Describes an exception that a handler threw, in any process. No type is loaded or created from it.</summary>
public sealed class HandlerError
{
    private readonly ExceptionDetails _details;

    internal HandlerError(string exceptionType, string message, string? details)
    {
        ExceptionType = exceptionType;
        Message = message;
        _details = ExceptionDetails.Parse(details);
    }

    /// <summary>The full name of the exception's type.</summary>
    public string ExceptionType { get; }

    /// <summary>The exception's message. A command's is cut at 1,000 characters.</summary>
    public string Message { get; }

    /// <summary>The names of the type and its bases, the nearest first.</summary>
    internal IEnumerable<string> TypeNames => _details.Bases.Prepend(ExceptionType);

    /// <summary>Returns whether the exception has a type, or derives from it. .NET's own types match only exactly.</summary>
    /// <typeparam name="TException">The type, which is compared by its full name.</typeparam>
    public bool Is<TException>()
        where TException : Exception => TypeNames.Contains(ExceptionDetails.NameOf(typeof(TException)));

    /// <summary>Returns the value of one of the exception's own public properties.</summary>
    /// <typeparam name="T">A string, number, boolean, enum, <see cref="Guid"/> or time, or a collection of these.</typeparam>
    /// <param name="property">The property's name.</param>
    /// <exception cref="KeyNotFoundException">The property was not sent.</exception>
    /// <exception cref="JsonException">It has another type.</exception>
    public T Get<T>(string property) => _details.Properties.TryGetValue(property, out var value)
        ? ExceptionDetails.Convert<T>(value)!
        : throw new KeyNotFoundException(
            $"{ExceptionType} arrived without '{property}'; use a public property that does not throw, with a string, number, "
            + $"enum or time or a collection of these, and keep all of them within {ExceptionDetails.MaxLength} bytes of JSON");
}
